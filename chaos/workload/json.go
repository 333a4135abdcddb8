package workload

import (
	"errors"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/candidjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// A user gives the arguments of a Go package in the form of encoding/json, which only the module can read. Candid
// stands in where it certainly has the same values, and for a module that cannot read JSON.

// TakesJSON reports whether the module's methods read JSON.
func (m *Module) TakesJSON() bool { return metadata.TakesJSON(m.goInterface) }

// NewTakesJSON reports whether the module must read the argument of its New itself.
func (m *Module) NewTakesJSON() bool { return metadata.NewTakesJSON(m.goInterface) }

// InitArgument returns the argument of an installation or upgrade, for the JSON of the arguments of a Go package's New.
func (m *Module) InitArgument(text string) ([]byte, error) {
	if m.NewTakesJSON() {
		return candidjson.ForCommand(text, m.Interface.Init)
	}
	return candidjson.Encode(text, m.Interface.Init)
}

// CallArgument returns the argument of a message, for the JSON of the arguments of a method in a Go package's
// interface. The reply is in Candid, as for a generated call.
func (m *Module) CallArgument(method, text string) ([]byte, error) {
	types := m.Interface.Methods[method].Args
	text = candidjson.QuoteEntry(m.Interface, method, text)

	// A search builds a raft.FSM without JSON, and must find the commands in its entries.
	isFSM := m.Interface.Methods[metadata.SkipExport] != nil
	if !m.TakesJSON() || isFSM {
		return candidjson.Encode(text, types)
	}

	arg, err := candidjson.ForCommand(text, types)
	if err != nil {
		return nil, err
	}
	return append(arg, codec.TypedReplySuffix...), nil
}

// CheckedArgument is like CallArgument, but refuses values that do not match the method's types. It returns Candid if
// that makes no difference, since a search can do more with it.
func (m *Module) CheckedArgument(method, text string) ([]byte, error) {
	isPlain := m.Wasm != nil && m.jsonMethods[method] == nil
	if isPlain && candidjson.HasOnlyScalars(text) {
		return candidjson.Encode(text, m.Interface.Methods[method].Args)
	}

	arg, err := m.CallArgument(method, text)
	if err != nil {
		return nil, err
	}
	return arg, m.checkJSON(method, arg)
}

// checkJSON asks the module whether an argument in JSON has the method's types. It leaves the refusals of the program's
// unmarshalers to the call, since they may depend on the state.
func (m *Module) checkJSON(method string, arg []byte) error {
	if !codec.IsJSON(arg) {
		return nil
	}
	index := slices.Index(metadata.OwnMethods(m.Updates, m.Queries), method)
	reason := m.checker.Refusal(argCheckSetup{Arg: m.Arg, Variables: m.Variables}, index, arg)
	if codec.IsDecoderError(reason) {
		return errors.New(reason)
	}
	return nil
}
