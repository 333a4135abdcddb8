package client

import (
	"encoding/json"
	"errors"
	"reflect"
)

// Each error of a call is a *MethodError, or wraps one of these. If the context has ended, it also wraps its error.
var (
	// ErrRefused means that the method did not run, and never will for this call.
	ErrRefused error = clientError{"refused", "the call did not run"}
	// ErrUnknown means that the update may have run, or may still run. Calling it again could run it twice.
	ErrUnknown error = clientError{"unknown", "the call may have run"}
	// ErrPanic means that the method panicked or ran out of fuel. Its changes are undone.
	ErrPanic error = clientError{"panic", "the method panicked"}
	// ErrResultLost means that the method has returned and its changes stay, but its result is not available.
	ErrResultLost error = clientError{"result-lost", "the result is lost"}
)

// ErrCutOff ends a watch that has not heard from a leader for Config.WatchTimeout. That error also wraps ErrRefused.
var ErrCutOff error = clientError{"cut-off", "the watch is cut off"}

var errClientClosed = errors.New("the client is closed")

// clientError is the type of those errors. A process has a copy of this package for each module with a client, and the
// errors of all copies match.
type clientError struct{ kind, text string }

func (e clientError) Error() string { return e.text }

// LockstepErrorKind identifies the error to other copies, so neither its name nor its results may change.
func (e clientError) LockstepErrorKind() string { return e.kind }

func (e clientError) Is(target error) bool {
	other, ok := target.(interface{ LockstepErrorKind() string })
	return ok && other.LockstepErrorKind() == e.kind
}

// MethodError is an error that the method has returned. The method's changes stay.
type MethodError struct {
	text    string
	names   []string // keys of program.Errors
	values  ErrorValues
	program *Program
}

// Error returns the text of the method's error.
func (e *MethodError) Error() string { return e.text }

// Is reports whether target is an exported error of the program, and errors.Is has found it in the method's error.
func (e *MethodError) Is(target error) bool {
	for _, name := range e.names {
		if sentinel := e.program.Errors[name]; sentinel != nil && sameError(sentinel, target) {
			return true
		}
	}
	return false
}

// As sets target if it points to an exported error type of the program, and errors.As has found that in the method's
// error. The value has only its exported fields.
func (e *MethodError) As(target any) bool {
	return e.values != nil && e.values.As(target, e.program.Unmarshal)
}

// ErrorValues has the values that errors.As has found in a method's error, by the names of their types.
type ErrorValues map[string]json.RawMessage

// As reads the value for a target of errors.As, and reports whether there is one that fits.
func (values ErrorValues) As(target any, unmarshal func(text []byte, pointer any) error) bool {
	t := reflect.TypeOf(target).Elem()
	key := t.PkgPath() + "#" + t.Name()
	if t.Kind() == reflect.Pointer {
		key = "*" + t.Elem().PkgPath() + "#" + t.Elem().Name()
	}

	text, found := values[key]
	value := reflect.New(t)
	if !found || unmarshal(text, value.Interface()) != nil {
		return false
	}
	reflect.ValueOf(target).Elem().Set(value.Elem())
	return true
}

func sameError(a, b error) bool {
	if reflect.ValueOf(a).Comparable() {
		return a == b
	}
	return reflect.DeepEqual(a, b) // such as a struct with a slice, for which == would panic
}
