package tap

import "reflect"

// A test may create several instances of the program's state, and the calls on each become a sequence of their own.
// This file numbers the instances, from 1, by the addresses of the methods' receivers.

// These are guarded by mu.
var (
	// instances maps the address of each state, and of each struct that it embeds, to the state's number.
	instances = map[uintptr]int{}
	// states keeps the states alive, so that no other gets the same address.
	states []reflect.Value
	// latestInstance is the number that instanceOf has returned last.
	latestInstance int
)

// instanceOf returns the number of the state to which a receiver belongs. A test need not call New, so a state gets its
// number when it is first seen. A receiver that is not a pointer has no identity, and counts as the latest instance.
func instanceOf(receiver reflect.Value) int {
	if receiver.Kind() != reflect.Pointer || receiver.IsNil() {
		return latestInstance
	}

	if instances[receiver.Pointer()] == 0 {
		states = append(states, receiver)
		register(receiver, len(states))
	}
	latestInstance = instances[receiver.Pointer()]
	return latestInstance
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
