package gobuild

import (
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// ModuleFSM is the raft.FSM of an installed module. With it, Inspect creates the same machine for the host, so that a
// native run can follow the search of the module.
type ModuleFSM struct {
	*metadata.FSM
	// Arg is the install argument in Candid, or nil.
	Arg []byte
}

// HasArguments reports whether m.Arg replaces a default argument of the constructor, or cannot be read.
func (m *ModuleFSM) HasArguments() bool {
	args, err := constantsOf(m.Arg)
	return err != nil || strings.Join(args, "") != ""
}

// findModulesMachine sets in.Creation, and in.Adapter to a file that creates the machine as the module o.Module does.
func (in *Inspection) findModulesMachine(o InspectOptions) error {
	s, m := in.source, o.Module
	args, err := constantsOf(m.Arg)
	if err != nil {
		return fmt.Errorf("the install argument cannot be passed: %w", err)
	}
	if len(s.typeErrors) > 0 {
		return s.inspectionError()
	}

	// Build constraints may give the host other files than the module has, and so another machine.
	s.fsm = in.Source.MachineNamed(m.Type, m.Constructor)
	if s.fsm == nil || s.fsm.Name() != m.Type || s.fsm.Creation() != m.Creation {
		return s.inspectionError("the files for this host do not create the machine as " + m.Creation)
	}
	return in.adapt(args...)
}

// adapt adds the adapter of the source's machine, and sets in.Creation and in.Adapter. args are from constantsOf.
func (in *Inspection) adapt(args ...string) error {
	s := in.source
	if err := s.addAdapter(args...); err != nil {
		return err
	}
	in.Adapter = s.adapter
	in.Creation = s.fsm.AdapterCreation()
	return nil
}

// constantsOf converts an install argument to Go constants, for raftfsm.Machine.Adapter. Each value in the argument is
// optional, and an absent one becomes "", which keeps the default.
func constantsOf(arg []byte) (constants []string, _ error) {
	if len(arg) == 0 {
		return nil, nil
	}
	values, err := candid.Args(arg)
	if err != nil {
		return nil, err
	}

	constants = make([]string, len(values))
	for i, optional := range values {
		value, isGiven, err := optional.Opt()
		if isGiven && err == nil {
			constants[i], err = constantOf(value)
		}
		if err != nil {
			return nil, err
		}
	}
	return constants, nil
}

// constantOf returns value as the Go source of an untyped constant, or of a list of constants in braces. The compiler
// refuses an infinity or a NaN.
func constantOf(value candid.Raw) (string, error) {
	switch t, data := value.Encoded(); {
	case t.Kind == candid.Text:
		text, err := value.Text()
		return strconv.Quote(text), err
	case t.Kind == candid.Bool:
		isSet, err := value.Bool()
		return strconv.FormatBool(isSet), err
	case t.Kind.IsInteger():
		return candid.Integer(t.Kind, data).String(), nil
	case t.Kind == candid.Float32:
		return fmt.Sprint(math.Float32frombits(binary.LittleEndian.Uint32(data))), nil
	case t.Kind == candid.Float64:
		return fmt.Sprint(math.Float64frombits(binary.LittleEndian.Uint64(data))), nil
	case t.Kind == candid.Vec:
		items, err := value.Vec(len(data))
		texts := make([]string, len(items))
		for i := 0; i < len(items) && err == nil; i++ {
			texts[i], err = constantOf(items[i])
		}
		return "{" + strings.Join(texts, ", ") + "}", err
	default:
		return "", fmt.Errorf("it has a value of the kind %v", t.Kind)
	}
}
