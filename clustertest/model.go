package clustertest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/clustertest/internal/values"
)

// Call describes the call that a model judges. A model's method gets it if it declares it as its first parameter.
type Call struct {
	// Time is the time that the program saw when the call began, which its earlier sleeps may have set ahead. A model
	// must use it in place of time.Now.
	Time time.Time
	// Program is the name of the program that was called, and Caller the client's Caller.
	Program, Caller string
	// Reply is the reply to judge. A model takes from it what it cannot predict, such as a random ID.
	Reply Reply
}

// model calls the methods of a user's model.
type model struct {
	state   reflect.Value
	methods map[*method]reflect.Value
}

// unjudged is the panic by which Reply.Scan reports a mistake in a model.
type unjudged struct{ error }

func newModel(create func() any) *model {
	return &model{state: reflect.ValueOf(create()), methods: map[*method]reflect.Value{}}
}

// find returns the model's method for a method of the program.
func (m *model) find(of *method) (reflect.Value, error) {
	if fn, ok := m.methods[of]; ok {
		return fn, nil
	}
	if !m.state.IsValid() {
		return reflect.Value{}, errors.New("Options.Model has returned nil")
	}
	t := m.state.Type()
	for i := range t.NumMethod() {
		if values.Fold(t.Method(i).Name) == values.Fold(of.name) {
			m.methods[of] = m.state.Method(i)
			return m.methods[of], nil
		}
	}
	if t.Kind() != reflect.Pointer && reflect.PointerTo(t).NumMethod() > t.NumMethod() {
		return reflect.Value{}, fmt.Errorf("%v has no method of that name; Options.Model may have to return a pointer",
			t)
	}
	return reflect.Value{}, fmt.Errorf("%v has no exported method of that name", t)
}

// takesCall reports whether the model's method for a method that it has judged declares a Call.
func (m *model) takesCall(of *method) bool {
	return slices.Contains(slices.Collect(m.methods[of].Type().Ins()), reflect.TypeFor[Call]())
}

// expectation is the reply that a model expects.
type expectation struct {
	text  string // as Reply.String would return it
	reply []byte // nil for an error, and for a call in JSON
}

// judge applies a call to the model. It returns the expected reply if the call's reply is wrong, and otherwise nil. An
// error means that the model cannot judge the call.
func (m *model) judge(call Call, arg []byte) (want *expectation, err error) {
	of := call.Reply.method
	fn, err := m.find(of)
	if err != nil {
		return nil, err
	}
	in, err := parameters(fn.Type(), call, arg)
	if err != nil {
		return nil, err
	}
	var out []reflect.Value
	if fn.Type().IsVariadic() {
		out = fn.CallSlice(in)
	} else {
		out = fn.Call(in)
	}
	if n := len(out); n > 0 && fn.Type().Out(n-1) == reflect.TypeFor[error]() {
		if expected, _ := out[n-1].Interface().(error); expected != nil {
			text := strings.ToValidUTF8(expected.Error(), "\uFFFD") // as a module does
			if got := call.Reply.err; got != nil && strings.ToValidUTF8(got.Error(), "\uFFFD") == text {
				return nil, nil
			}
			return &expectation{text: "error: " + text}, nil
		}
		out = out[:n-1]
	}
	if call.Reply.err == nil {
		if same, err := of.Matches(call.Reply.data, out); same || err != nil {
			return nil, err
		}
	}
	if of.IsJSON(arg) {
		return &expectation{text: cmp.Or(of.FormatJSONResults(out), "ok")}, nil
	}
	return &expectation{text: cmp.Or(of.FormatResults(out), "ok"), reply: of.EncodeReply(out)}, nil
}

// parameters returns the arguments for a model's method of the type fn.
func parameters(fn reflect.Type, call Call, arg []byte) ([]reflect.Value, error) {
	in := make([]reflect.Value, fn.NumIn())
	for i := range in {
		in[i] = reflect.New(fn.In(i)).Elem()
	}

	// A Call and the program's context may precede the message's arguments, in either order.
	extras := map[reflect.Type]any{
		reflect.TypeFor[Call]():            call,
		reflect.TypeFor[context.Context](): context.Background(),
	}
	args := in
	for len(args) > 0 && extras[args[0].Type()] != nil {
		args[0].Set(reflect.ValueOf(extras[args[0].Type()]))
		args = args[1:]
	}
	return in, call.Reply.method.DecodeArgs(arg, args)
}
