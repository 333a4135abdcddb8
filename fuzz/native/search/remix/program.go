package remix

import (
	"context"
	"reflect"

	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
)

// Program describes the user's package, whose functions the search calls by reflection. A generated test fills it in.
type Program struct {
	// New is the package's function New.
	New any
	// Options is set if New is called without its variadic parameter.
	Options bool
	// Methods maps the names in the module to those in Go.
	Methods map[string]string
}

// function is New or a method, prepared for calls with the arguments in a message.
type function struct {
	fn reflect.Value
	// in has the values for a call of fn: the receiver and the context, if fn takes them, and then a variable for each
	// of params.
	in []reflect.Value
	// params has the codecs of the parameters that a message carries.
	params []*codec.Type
	// variadic is set if the last of params is the slice for a variadic parameter.
	variadic bool
	decoder  codec.Decoder
	// takesRawJSON is set if a parameter may hold a json.RawMessage or a json.Number.
	takesRawJSON bool
}

// constructor returns the function New.
func (p Program) constructor() *function { return newFunction(reflect.ValueOf(p.New), 0, p.Options) }

// method returns the function with a name in the module.
func (p Program) method(name string) *function {
	m, _ := reflect.TypeOf(p.New).Out(0).MethodByName(p.Methods[name])
	return newFunction(m.Func, 1, false)
}

// newFunction prepares fn. receivers is 1 for a method, and 0 for New. options leaves out the last parameter.
func newFunction(fn reflect.Value, receivers int, options bool) *function {
	t := fn.Type()
	f := &function{fn: fn, in: make([]reflect.Value, receivers), variadic: t.IsVariadic() && !options}
	for i := receivers; i < t.NumIn(); i++ {
		switch {
		case i == receivers && t.In(i) == reflect.TypeFor[context.Context]():
			f.in = append(f.in, reflect.ValueOf(context.Background()))
		case i < t.NumIn()-1 || !options:
			f.in = append(f.in, reflect.New(t.In(i)).Elem())
			f.params = append(f.params, wire.CodecOf(t.In(i)))
			f.takesRawJSON = f.takesRawJSON || holdsRawJSON(t.In(i), map[reflect.Type]bool{})
		}
	}
	return f
}

// decode returns the arguments in a message. They are valid until the next call of decode.
func (f *function) decode(message []byte) ([]reflect.Value, error) {
	// Decode a copy: the values may alias the message, and the program may keep or change them.
	args := f.in[len(f.in)-len(f.params):]
	return args, f.decoder.Decode(append([]byte(nil), message...), f.params, args)
}

// call calls the function on a state, which is the zero Value for New. The error is that of an invalid argument.
func (f *function) call(state reflect.Value, message []byte) ([]reflect.Value, error) {
	if _, err := f.decode(message); err != nil {
		return nil, err
	}
	if state.IsValid() {
		f.in[0] = state
	}
	if f.variadic {
		return f.fn.CallSlice(f.in), nil
	}
	return f.fn.Call(f.in), nil
}

// method is a wire.Method with what the search has learned of it.
type method struct {
	wire.Method
	*function
	// args and results are the places of the whole argument and reply.
	args, results *place
	// fixed has the decoded values of Method.Fixed.
	fixed []value

	// examples are the tests' distinct successful calls of the method.
	examples []*step
	// refusedExamples are the tests' other distinct calls of it.
	refusedExamples []*step
	// promising are generated calls that have reached new code.
	promising []*step
	// succeeded are the successful calls in the current sequence.
	succeeded []*step
	// generatedRate is the success rate of the generated calls.
	generatedRate successRate
}

func newMethod(described wire.Method, f *function, places []*place) *method {
	m := &method{Method: described, function: f, args: places[described.Args], results: places[described.Results]}
	for _, message := range m.Fixed {
		// The call itself uses the message. The value serves only for observations, so an invalid argument stays empty.
		var v value
		if args, err := f.decode(message); err == nil {
			encoded, _ := wire.Arguments(m.Name, args)
			v, _ = m.args.decode(encoded)
		}
		m.fixed = append(m.fixed, v)
	}
	return m
}
