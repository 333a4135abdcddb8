package machine

import "reflect"

// fieldsOf returns a receiver for each field of a machine that is not nil, even an unexported one. Pointers are copied:
// a reflected method would read its field at each call, which races with Restore.
func fieldsOf(fsm any) (receivers []any) {
	v := reflect.Indirect(reflect.ValueOf(fsm))
	if v.Kind() != reflect.Struct {
		return nil
	}
	isCopy := !v.CanAddr()
	if isCopy {
		v = reflect.Append(reflect.Zero(reflect.SliceOf(v.Type())), v).Index(0)
	}

	for _, f := range v.Fields() {
		address := reflect.NewAt(f.Type(), f.Addr().UnsafePointer())
		isReference := f.Kind() == reflect.Pointer || f.Kind() == reflect.Interface
		if isReference && !f.IsNil() {
			receivers = append(receivers, address.Elem().Interface())
		} else if !isReference && !isCopy {
			receivers = append(receivers, address.Interface())
		}
	}
	return receivers
}
