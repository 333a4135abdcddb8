package preflight

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/candidjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate/statesource"
)

// Most fields differ from the result of New, because methods have changed them. A setting is a field for which New
// itself has a new value. So an Installer installs a Go package in several ways, and compares the results.

const (
	// NoArguments is () in Candid.
	NoArguments = "DIDL\x00\x00"
	// listedSettings is Options.Values for the differences between two results of New.
	listedSettings = 50
	// otherSeeds is the number of further installations that show which fields are random.
	otherSeeds = 3
)

// ErrNewFailed is matched by the error for an installation that the program has refused.
var ErrNewFailed = errors.New("a new installation fails")

// HasArgument reports whether an upgrade gives New an argument, in place of the saved one.
func HasArgument(upgrade *fsm.Message) bool {
	return len(upgrade.Arg) > 0 && string(upgrade.Arg) != NoArguments
}

// ZeroArgument returns the argument of New that has only zero values, or nil if the interface is nil.
func ZeroArgument(d *candid.Description) []byte {
	if d == nil {
		return nil
	}
	zeros := clientjson.Literal(make([]any, len(d.Init)))
	argument, _ := candidjson.Encode(zeros, d.Init) // New refuses an empty result
	return argument
}

// Installation is a call of New.
type Installation struct {
	Module, Argument []byte
	Seed             uint64
}

// Installer replaces one program of an Explorer. The states that it returns are valid until the Explorer collects.
type Installer struct {
	Explorer *fsm.Explorer
	Name     string
	Caller   []byte
	// Context ends a series of installations.
	Context context.Context
}

// Install replaces the program in the current state, and returns the result of its New.
func (in *Installer) Install(i Installation) (*gostate.State, error) {
	return in.send(fsm.KindReinstall, i)
}

func (in *Installer) send(kind fsm.Kind, i Installation) (*gostate.State, error) {
	if err := in.Context.Err(); err != nil {
		return nil, err
	}
	step, err := in.Explorer.Send(fsm.Message{Kind: kind, Canister: in.Name, Module: i.Module, Arg: i.Argument,
		Caller: in.Caller}, fsm.Steering{Seed: i.Seed})
	if err != nil {
		return nil, err
	}
	if status := step.Result.Status; status != fsm.StatusReplied { // its text may quote the argument
		return nil, fmt.Errorf("%w: %s", ErrNewFailed, status)
	}
	return statesource.Named(statesource.FromExplorer(in.Explorer), in.Name).Open()
}

// Differences returns the changes from the result of an installation to fresh. They include the first of each field.
func (in *Installer) Differences(i Installation, fresh *gostate.State) (gostate.Changes, error) {
	other, err := in.Install(i)
	if err != nil {
		return gostate.Changes{}, err
	}
	return gostate.Compare(other, fresh, "", gostate.Options{Values: listedSettings, ByField: true})
}

// WithoutRandom removes the settings that differ each time, such as a generated ID. It keeps added fields. fresh is the
// result of i.
func (in *Installer) WithoutRandom(settings []gostate.Change, i Installation,
	fresh *gostate.State) ([]gostate.Change, error) {
	for i.Seed = 1; i.Seed <= otherSeeds && len(settings) > 0; i.Seed++ {
		random, err := in.Differences(i, fresh)
		if err != nil {
			return nil, err
		}
		settings = slices.DeleteFunc(settings, func(s gostate.Change) bool {
			isAddedField := s.Before == "" && IsNestedField(s.Path)
			isSameField := func(c gostate.Change) bool { return c.Field == s.Field }
			return !isAddedField && slices.ContainsFunc(random.List, isSameField)
		})
	}
	return settings, nil
}

// IsNestedField reports whether a path ends in a field of another struct than the state's own.
func IsNestedField(path string) bool {
	return strings.Contains(path, ".") && !strings.HasSuffix(path, "]")
}

// DifferAt reports whether two states differ at a path. They do not if both lack it.
func DifferAt(a, b *gostate.State, path string) (bool, error) {
	changes, err := gostate.Compare(a, b, path, gostate.Options{Values: 1})
	if errors.As(err, new(*gostate.PathError)) {
		return false, nil
	}
	return len(changes.List) > 0, err
}
