package tap

import (
	"reflect"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
)

// InitFile, in the folder of the process, has the search's argument of New. OtherArgsFile there is not empty if a test
// has made a state with other arguments.
const InitFile, OtherArgsFile = "lockstep-init", "lockstep-other-args"

// searchArg has the contents of InitFile.
var searchArg []byte

// EnterNew is Enter for New. options points to a final parameter that the search leaves empty, or is nil.
func EnterNew(options any, args ...any) (leave func(results ...any)) {
	if isInCall() { // a method's arguments are not the test's
		return Enter(nil, "")
	}
	hasOptions := options != nil && reflect.ValueOf(options).Elem().Len() > 0

	// New may change what its arguments point to. An unmarshaler that panics leaves them different.
	isSame := false
	safely(func() { isSame = !hasOptions && areSearchArgs(valuesAt(args)) })
	leaveCall := Enter(nil, "")

	return func(results ...any) {
		leaveCall(results...)

		// A test of New's own checks makes no state that the search would miss.
		values := valuesAt(results)
		hasFailed := values[0].IsNil() || len(values) > 1 && !values[1].IsNil()
		if !isSame && !hasFailed {
			note(OtherArgsFile)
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
