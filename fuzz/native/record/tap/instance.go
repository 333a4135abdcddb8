package tap

import "reflect"

// These are guarded by mu.
var (
	// instances has the number of each state, by its address and by those of the structs that it embeds.
	instances = map[uintptr]int{}
	// states keeps the states alive, so that no other gets the same address.
	states []reflect.Value
	latest int
)

// instanceOf returns the number of the state to which a receiver belongs. A test may make its states in any way, so one
// begins when it is first seen. A receiver that is no pointer has no identity, and counts as the latest state.
func instanceOf(receiver reflect.Value) int {
	if receiver.Kind() != reflect.Pointer || receiver.IsNil() {
		return latest
	}

	if instances[receiver.Pointer()] == 0 {
		states = append(states, receiver)
		register(receiver, len(states))
	}
	latest = instances[receiver.Pointer()]
	return latest
}

// register maps a pointer, and the receivers of its promoted methods, to an instance.
func register(pointer reflect.Value, instance int) {
	instances[pointer.Pointer()] = instance

	v := pointer.Elem()
	for i := 0; v.Kind() == reflect.Struct && i < v.NumField(); i++ {
		switch f := v.Field(i); {
		case !v.Type().Field(i).Anonymous:
		case f.Kind() != reflect.Pointer:
			register(f.Addr(), instance)
		case !f.IsNil() && instances[f.Pointer()] != instance:
			register(f, instance)
		}
	}
}
