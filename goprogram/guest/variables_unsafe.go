package guest

import (
	"context"
	"reflect"
	"unsafe"
)

// Addresses point to a method's parameters, and then to its results.
type Addresses []unsafe.Pointer

// variables hold the parameters and results of Method.Call. The method receives copies, so all calls can reuse them.
type variables struct {
	addresses       Addresses
	params, results []reflect.Value // params lacks a context
}

func (m *Method) newVariables() (v variables) {
	t := m.fn.Type()
	variable := func(t reflect.Type) reflect.Value {
		pointer := reflect.New(t)
		v.addresses = append(v.addresses, pointer.UnsafePointer())
		return pointer.Elem()
	}
	for i := range t.NumIn() {
		v.params = append(v.params, variable(t.In(i)))
	}
	for i := range t.NumOut() {
		v.results = append(v.results, variable(t.Out(i)))
	}

	if m.context {
		v.params[0].Set(reflect.ValueOf(context.Background()))
		v.params = v.params[1:]
	}
	return v
}

// clear zeroes the variables, so that their values neither reach the next call nor stay alive.
func (v *variables) clear() {
	for _, p := range v.params {
		p.SetZero()
	}
	for _, r := range v.results {
		r.SetZero()
	}
}
