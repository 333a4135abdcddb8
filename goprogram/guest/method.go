package guest

import (
	"context"
	"reflect"
	"runtime"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/guest/state"
)

// Program describes the user's package. The generated main package fills it in.
type Program struct {
	// New is the package's function New.
	New any
	// Options is set if New ends in a variadic parameter that no message can carry. New is then called without it.
	Options bool
	// Bind receives the state that New has returned.
	Bind func(state any) []Method
}

// Method is an update or query.
type Method struct {
	// Func is the method value.
	Func any
	// Name is PACKAGE.TYPE.METHOD, or "" if that is the name of Func's code.
	Name string
	// Call calls Func without reflection.
	Call func(Addresses)
	// Header begins each reply: Candid's magic number and the types of the results.
	Header string

	json            jsonCall
	fn              reflect.Value
	params, results []*codec.Type
	context, fails  bool // the first parameter is a context; the last result is an error
	options         bool // as Program.Options
	untyped         bool // the only other result is an empty interface
}

var (
	types   codec.Types
	methods []Method
	buffer  [64 << 10]byte // holds a call in JSON, and then any reply, if they fit
)

// AddOneofCases makes the structs that stand for the cases of protobuf oneofs known, each by a nil pointer. The
// generated main package calls it.
func AddOneofCases(pointers ...any) {
	StateConfig.Types = append(StateConfig.Types, pointers...)
	for _, p := range pointers {
		types.Cases = append(types.Cases, reflect.TypeOf(p))
	}
}

// prepare derives the codecs. Queries could not do that on first use, since their changes are discarded.
func (m *Method) prepare() {
	m.fn = reflect.ValueOf(m.Func)
	t := m.fn.Type()
	m.context = t.NumIn() > 0 && t.In(0) == reflect.TypeFor[context.Context]()
	m.fails = t.NumOut() > 0 && t.Out(t.NumOut()-1) == reflect.TypeFor[error]()

	for i := range t.NumIn() {
		isContext, isOptions := i == 0 && m.context, i == t.NumIn()-1 && m.options
		if !isContext && !isOptions {
			m.params = append(m.params, types.Of(t.In(i)))
		}
	}

	m.untyped = (t.NumOut() == 1 || t.NumOut() == 2 && m.fails) && t.Out(0).Kind() == reflect.Interface &&
		t.Out(0).NumMethod() == 0
	for i := 0; m.Header != "" && !m.untyped && i < t.NumOut(); i++ { // New has no reply
		if i < t.NumOut()-1 || !m.fails {
			m.results = append(m.results, types.Of(t.Out(i)))
		}
	}
	if len(m.results) > 0 && codec.JSONValues.Marshal != nil {
		codec.UseJSONValues(m.Header, m.results, m.fails)
	}
}

// call runs the method. It returns an error only for an invalid argument.
func (m *Method) call(arg []byte) ([]reflect.Value, error) {
	in, err := codec.Decode(arg, m.params)
	if err != nil {
		return nil, err
	}
	return m.invoke(in), nil
}

// invoke runs the method with the arguments that a client has sent.
func (m *Method) invoke(in []reflect.Value) []reflect.Value {
	if m.context {
		in = append([]reflect.Value{reflect.ValueOf(context.Background())}, in...)
	}
	if m.fn.Type().IsVariadic() && !m.options {
		return m.fn.CallSlice(in)
	}
	return m.fn.Call(in)
}

// failure returns the error among a method's results, if any.
func (m *Method) failure(out []reflect.Value) error {
	if m.fails && !out[len(out)-1].IsNil() {
		return out[len(out)-1].Interface().(error)
	}
	if m.untyped {
		if err, ok := out[0].Interface().(error); ok {
			return evaluated(err)
		}
	}
	return nil
}

// evaluated returns a wrapper of err with its text, or nil if Error panics. A result of type any may have that method
// without being a failure: a struct that embeds an error, which is nil after a success. Raft never calls it.
// This errs towards a failure: a successful result whose Error returns is reported as an error.
func evaluated(err error) error {
	defer func() { _ = recover() }()
	return evaluatedError{err.Error(), err}
}

type evaluatedError struct {
	text string
	err  error
}

func (e evaluatedError) Error() string { return e.text }
func (e evaluatedError) Unwrap() error { return e.err }

// MarshalJSON is json.Marshal. The generated main package sets it if a method returns an empty interface.
var MarshalJSON func(any) ([]byte, error)

// untypedText returns a result of type any in JSON. One that JSON cannot carry must not undo the call, so it becomes
// the name of its type, as a string.
func untypedText(v any) string {
	text, err := MarshalJSON(v)
	if err != nil {
		text, _ = MarshalJSON(reflect.TypeOf(v).String()) // a string always marshals
	}
	return strings.ToValidUTF8(string(text), "\uFFFD")
}

// serve runs the method with the message's argument, and answers.
func (m *Method) serve() {
	arg := callArgument(int(msgArgDataSize()))
	if isJSON(arg) {
		m.serveJSON(arg)
		return
	}

	out, err := m.call(arg)
	if err != nil {
		reject(errorText(err))
		return
	}
	m.keepReply(out)
	m.answer(out)
}

// serveUpdate is serve for a message whose changes stay.
func (m *Method) serveUpdate() {
	m.serve()
	if hasJSONClients && !hasFilledCaches {
		fillJSONCaches()
	}
}

// answer replies with the method's results.
func (m *Method) answer(out []reflect.Value) {
	data, err := m.encodeReply(out)
	if _, refused := err.(codec.MarshalError); refused {
		trap(codec.MarshalTrap + errorText(err))
	}
	if err != nil {
		trap(codec.UnsendableTrap + err.Error())
	}
	reply(data)
}

// encodeReply returns the method's results in Candid.
func (m *Method) encodeReply(out []reflect.Value) (data []byte, err error) {
	// An error that the method returns is the Err case of a reply. Only an invalid argument is a reject.
	const caseOk, caseErr = 0, 1 // cases are sorted by the hash of their names
	data = append(buffer[:0], m.Header...)
	if err := m.failure(out); err != nil {
		return codec.AppendText(append(data, caseErr), errorText(err)), nil
	}

	if m.untyped {
		return codec.AppendText(append(data, caseOk), untypedText(out[0].Interface())), nil
	}
	if m.fails {
		data = append(data, caseOk)
	}
	for i := 0; i < len(m.results) && err == nil; i++ {
		// A result has no address for json.Marshal, even if it lies in a reused variable.
		v := out[i]
		if v.CanAddr() && codec.JSONValues.Marshal != nil {
			v = v.Convert(v.Type())
		}
		data, err = m.results[i].Append(data, v)
	}
	return data, err
}

func errorText(err error) string { return strings.ToValidUTF8(err.Error(), "\uFFFD") }

// ConstructorName stands for Program.New in messages.
var ConstructorName = "New"

// create calls New with arg, binds the methods to the state, and returns the state.
func (p Program) create(arg []byte) (any, state.ArgumentNames) {
	m := Method{Func: p.New, options: p.Options}
	m.prepare()

	var out []reflect.Value
	in, names, err := m.decodeArgument(arg)
	if err == nil {
		out = m.invoke(in)
		err = m.failure(out)
	}
	if err != nil {
		trap(ConstructorName + ": " + errorText(err))
	}
	if out[0].IsNil() {
		trap(ConstructorName + " returned nil")
	}

	root := out[0].Interface()
	methods = p.Bind(root)
	for i := range methods {
		methods[i].prepare()
	}
	return root, names
}

// Init handles the installation.
func (p Program) Init() {
	run(func() {
		p.install(argument())
		endInitialization()
	})
}

// Update handles a call of the update with the index i.
func Update(i int) {
	before := measureHeap()
	timersFirst, goroutinesLater := schedule()
	if timersFirst {
		run(runTimers)
	}

	runMethod(methods[i].serveUpdate)
	if runtime.NumGoroutine() > idleGoroutines && !goroutinesLater {
		run(runGoroutines)
	}
	paceCollector(before)
}

// Query handles a call of the query with the index i.
func Query(i int) {
	postponeCollector()
	runMethod(methods[i].serve)
}

// Property handles a call of the property with the index i. It replies true or false, or rejects with the error's text.
func Property(i int) {
	postponeCollector()
	runMethod(func() {
		m := &methods[i]
		if JSON != nil && isJSON(argument()) {
			m.serve()
			return
		}

		out, err := m.call(nil)
		if err == nil {
			err = m.failure(out)
		}
		switch data := append(buffer[:0], m.Header...); {
		case err != nil:
			reject(errorText(err))
		case m.fails || out[0].Bool():
			reply(append(data, 1))
		default:
			reply(append(data, 0))
		}
	})
}
