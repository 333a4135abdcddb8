package tap

import (
	"reflect"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
)

// A search calls New with one fixed argument. If a test passes other arguments, its calls may have other results in the
// search. This file detects such tests, so that the user can be told.

const (
	// InitFile, in the folder of the process, has the argument that the search gives New.
	InitFile = "lockstep-init"
	// OtherArgsFile, in the same folder, is not empty if a test has created a state with other arguments.
	OtherArgsFile = "lockstep-other-args"
)

// searchArg has the contents of InitFile.
var searchArg []byte

// EnterNew is like Enter, for the function New. options points to its variadic parameter, which the search leaves
// empty, or is nil if there is none.
func EnterNew(options any, args ...any) (leave func(results ...any)) {
	if isInCall() { // the program calls New itself, so the arguments are not the test's
		return Enter(nil, "")
	}
	hasOptions := options != nil && reflect.ValueOf(options).Elem().Len() > 0

	// Compare now, since New may change what its arguments point to. If an unmarshaler panics, the arguments count as
	// different.
	isSame := false
	ignorePanic(func() { isSame = !hasOptions && areSearchArgs(valuesAt(args)) })
	leaveCall := Enter(nil, "")

	return func(results ...any) {
		leaveCall(results...)

		// A call that fails only tests the validation in New. It creates no state that the search would miss.
		values := valuesAt(results)
		hasFailed := values[0].IsNil() || len(values) > 1 && !values[1].IsNil()
		if !isSame && !hasFailed {
			writeMarker(OtherArgsFile)
		}
	}
}

// isInCall reports whether this goroutine runs a function of the program that is tapped.
func isInCall() bool {
	goroutine := goroutineID()
	mu.Lock()
	defer mu.Unlock()
	return running[goroutine] != nil
}

// areSearchArgs reports whether args equal the arguments that the search gives New.
func areSearchArgs(args []reflect.Value) bool {
	used, err := wire.DecodeLike(searchArg, args)
	if err != nil {
		return false
	}

	for i, v := range args {
		if !isAlike(used[i], v) {
			return false
		}
	}
	return true
}

// isAlike is like reflect.DeepEqual, but ignores what a message cannot express: whether an empty slice or map is nil,
// and the zone of a time. decoded has no cycle, so the recursion ends.
func isAlike(decoded, v reflect.Value) bool {
	if v.CanInterface() && reflect.DeepEqual(decoded.Interface(), v.Interface()) {
		return true
	}
	if v.CanInterface() && v.Type() == reflect.TypeFor[time.Time]() {
		return decoded.Interface().(time.Time).Equal(v.Interface().(time.Time))
	}

	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		if decoded.IsNil() || v.IsNil() {
			return decoded.IsNil() && v.IsNil()
		}
		return decoded.Elem().Type() == v.Elem().Type() && isAlike(decoded.Elem(), v.Elem())
	case reflect.Struct:
		for i := range v.NumField() {
			if !isAlike(decoded.Field(i), v.Field(i)) {
				return false
			}
		}
		return true
	case reflect.Slice, reflect.Array:
		for i := range min(decoded.Len(), v.Len()) {
			if !isAlike(decoded.Index(i), v.Index(i)) {
				return false
			}
		}
		return decoded.Len() == v.Len()
	case reflect.Map:
		for entry := decoded.MapRange(); entry.Next(); {
			if other := v.MapIndex(entry.Key()); !other.IsValid() || !isAlike(entry.Value(), other) {
				return false
			}
		}
		return decoded.Len() == v.Len()
	case reflect.Func:
		return decoded.IsNil() && v.IsNil()
	}
	return decoded.Equal(v)
}
