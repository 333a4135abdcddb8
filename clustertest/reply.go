package clustertest

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/client"
	"github.com/lockstep-raft/lockstep/client/exactjson"
	"github.com/lockstep-raft/lockstep/fsm"
)

// The errors of a call that has no answer from its method. Test for them with errors.Is.
var (
	// ErrRefused means that the call certainly had no effect.
	ErrRefused = sim.ErrRefused
	// ErrUnknown means that the call may have taken effect, or may still do so.
	ErrUnknown = errors.New("the call's outcome is unknown")
)

// Reply is the outcome of a call: the method's results, or an error.
type Reply struct {
	method *method
	data   []byte
	err    error
	// fatal reports a mistake in the test, and does not return.
	fatal func(error)
}

// Err returns the method's own error, or an error that wraps [ErrRefused] or [ErrUnknown].
//
// errors.Is matches a method's error with any error of the same text, also behind a prefix that ends in ": ". errors.As
// finds a Go package's exported error types, with their exported fields.
func (r Reply) Err() error { return r.err }

// Scan stores the method's results, apart from its error, in the values that dst points to. It returns r.Err(), and
// stores nothing if that is not nil. Values that do not match the results fail the test.
func (r Reply) Scan(dst ...any) error {
	if r.err != nil {
		return r.err
	}
	targets := make([]reflect.Value, len(dst))
	for i, d := range dst {
		p := reflect.ValueOf(d)
		if p.Kind() != reflect.Pointer || p.IsNil() {
			r.fatal(fmt.Errorf("scan the reply of %s: %T is not a pointer to a value", r.method.sourceTitle(), d))
		}
		targets[i] = p.Elem()
	}
	if err := r.method.DecodeResults(r.data, targets); err != nil {
		r.fatal(fmt.Errorf("scan the reply of %s: %w", r.method.sourceTitle(), err))
	}
	return nil
}

// String returns the results as JSON, or the error.
func (r Reply) String() string {
	if r.err != nil {
		return "error: " + r.err.Error()
	}
	return cmp.Or(r.method.FormatReply(r.data), "ok")
}

// methodError is an error that the program returned.
type methodError string

func (e methodError) Error() string { return string(e) }

func (e methodError) Is(target error) bool {
	text := target.Error()
	return target != ErrRefused && target != ErrUnknown && (string(e) == text ||
		strings.HasSuffix(string(e), ": "+text))
}

// typedError is a methodError in which the module has found exported error types.
type typedError struct {
	methodError
	values client.ErrorValues
}

func (e *typedError) As(target any) bool { return e.values.As(target, exactjson.Unmarshal) }

// replyOf interprets the result of a call of m.
func replyOf(m *method, r *fsm.Result, fatal func(error)) Reply {
	reply := Reply{method: m, data: r.Reply, err: errorOf(r), fatal: fatal}
	if reply.err != nil {
		return reply
	}
	if r.Status == fsm.StatusNoReply && m.Typed() {
		reply.err = methodError("the method returned without a reply")
	} else if text, failed, err := m.Failure(r.Reply); err != nil {
		reply.err = invalidReply{fmt.Errorf("the reply does not match the interface: %w", err)}
	} else if failed {
		reply.err = methodError(text)
		if inJSON, _ := m.JSONReply(r.Reply); inJSON.Values != nil {
			typed := &typedError{methodError: methodError(text)}
			_ = json.Unmarshal(inJSON.Values, &typed.values) // the module has written an object
			reply.err = typed
		}
	}
	return reply
}

// invalidReply is the error of a reply that cannot be decoded.
type invalidReply struct{ error }

// errorOf returns the error that a result's status stands for, or nil.
func errorOf(r *fsm.Result) error {
	switch r.Status {
	case fsm.StatusReplied:
		if len(r.Reply) == 0 && r.Text != "" { // the session has not kept a long reply
			return fmt.Errorf("%w: %s", ErrUnknown, r.Text)
		}
		return nil
	case fsm.StatusNoReply:
		return nil
	case fsm.StatusRejected:
		return methodError(r.Text)
	case fsm.StatusTrapped, fsm.StatusOutOfFuel:
		return methodError(r.Status.String() + ": " + r.Text)
	case fsm.StatusRefused:
		return fmt.Errorf("%w: %s", ErrRefused, r.Text)
	}
	return fmt.Errorf("%w: %s: %s", ErrUnknown, r.Status, r.Text)
}

// ran reports whether a message with this status was executed.
func ran(s fsm.Status) bool {
	return s != fsm.StatusRefused && s != fsm.StatusSessionExpired && s != fsm.StatusStale
}
