package serve

import (
	"errors"

	"github.com/spf13/pflag"
)

// mapStateFlag is the value of --map-state, as in node.Config.MapState. It is checked when it is parsed, so that
// `cluster up` starts no replica with a wrong one.
type mapStateFlag string

func (m *mapStateFlag) register(f *pflag.FlagSet) {
	*m = "auto"
	f.Var(m, "map-state", "map a quiet state from its checkpoint, which saves memory but relies on the disk: on, off, "+
		"or auto with a memory over 128 MiB in a cluster of three or more voters")
}

func (m *mapStateFlag) String() string { return string(*m) }
func (m *mapStateFlag) Type() string   { return "string" }

func (m *mapStateFlag) Set(text string) error {
	if text != "auto" && text != "on" && text != "off" {
		return errors.New("want auto, on or off")
	}
	*m = mapStateFlag(text)
	return nil
}
