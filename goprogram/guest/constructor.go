package guest

import (
	"bytes"
	"fmt"
	"reflect"

	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/guest/state"
)

// AdaptStored is storedarg.Adapt. The generated main package sets it together with JSON.
var AdaptStored func(arg []byte, types []reflect.Type) (adapted []byte, read []string, follows func(string) bool)

// storedForm returns a copy of New's argument for the next version.
func storedForm(arg []byte) []byte {
	if isJSON(arg) && !codec.IsStored(arg) {
		return append(bytes.Clone(arg), codec.StoredSuffix...)
	}
	return bytes.Clone(arg)
}

// decodeArgument returns the arguments of New, which m describes.
func (m *Method) decodeArgument(arg []byte) (in []reflect.Value, names state.ArgumentNames, err error) {
	if !isJSON(arg) {
		in, stored, err := codec.DecodeStored(arg, m.params)
		return in, state.ArgumentNames{Renamed: stored.Renamed, Follows: stored.Follows}, err
	}

	var types []reflect.Type
	for _, p := range m.params {
		types = append(types, p.Go())
		in = append(in, reflect.New(p.Go()).Elem())
	}

	// A new argument must fit as it is. Adapting it then only records its readers.
	isStored := codec.IsStored(arg)
	if !isStored {
		if err := JSON.Reader(in)(arg); err != nil {
			return nil, names, err
		}
	}
	arg, names.Renamed, names.Follows = AdaptStored(arg, types)
	if isStored {
		if err := JSON.Reader(in)(arg); err != nil {
			return nil, names, fmt.Errorf("the stored argument does not fit, so pass --arg: %w", err)
		}
	}
	return in, names, nil
}
