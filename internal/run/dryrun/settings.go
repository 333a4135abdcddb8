package dryrun

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/goprogram/candidjson"
	"github.com/lockstep-raft/lockstep/internal/goprogram/clientjson"
	"github.com/lockstep-raft/lockstep/internal/goprogram/gostate"
)

// Most fields differ from the result of New, because methods have changed them. A setting is a field for which New
// itself has a new value. So this file installs the program anew in several ways, and compares the results.

const (
	noArguments = "DIDL\x00\x00"
	// listedSettings is Options.Values for the differences between two results of New.
	listedSettings = 50
	// otherSeeds is the number of further installations that show which fields are random.
	otherSeeds = 3
)

// HasArgument reports whether an upgrade gives New another argument than the saved one.
func HasArgument(upgrade fsm.Message) bool {
	return len(upgrade.Arg) > 0 && string(upgrade.Arg) != noArguments
}

// errNewFailed is matched by the error for an installation that the program has refused.
var errNewFailed = errors.New("a new installation fails")

// installation is a call of New.
type installation struct {
	module, argument []byte
	seed             uint64
}

// install replaces the program in the current state, and returns the result of its New.
func (r *rehearsal) install(i installation) (*gostate.State, error) {
	step, err := r.explorer.Send(fsm.Message{Kind: fsm.KindReinstall, Canister: r.report.Name, Module: i.module,
		Arg: i.argument, Caller: r.Upgrade.Caller}, fsm.Steering{Seed: i.seed})
	if err != nil {
		return nil, err
	}
	if !succeeded(step.Result) { // its text may quote the argument
		return nil, fmt.Errorf("%w: %s", errNewFailed, step.Result.Status)
	}
	return r.memory().Open()
}

// compareWithNew reports what the new version's New makes, and the upgrade discards.
func (r *rehearsal) compareWithNew() error {
	old := installation{module: r.old.module.Wasm, argument: []byte(noArguments)}
	if d := r.old.module.Interface; d == nil || len(d.Init) > 0 {
		// The new version has the same argument, and shows it even if an early release has built the old one.
		keeper := r.next.state
		if HasArgument(r.Upgrade) {
			keeper = r.old.state
		}
		if saved, err := keeper.Argument(); err == nil {
			old.argument = saved
		} else {
			r.report.NewNotCompared = err.Error()
		}
	}

	fresh, settings, err := r.newSettings(old)
	if errors.Is(err, errNewFailed) {
		r.report.NewNotCompared = err.Error()
		return nil
	}
	for _, s := range settings {
		if err := r.judgeSetting(fresh, s.Path); err != nil {
			r.report.NewNotCompared = err.Error()
		}
	}
	return err
}

// newSettings returns the result of the new version's New, and its differences from that of an older installation.
func (r *rehearsal) newSettings(old installation) (fresh *gostate.State, settings []gostate.Change, err error) {
	next := installation{module: r.Module.Wasm, argument: old.argument}
	if HasArgument(r.Upgrade) {
		next.argument = r.Upgrade.Arg
	}
	if fresh, err = r.install(next); err != nil {
		return nil, nil, err
	}
	r.fresh = new(r.explorer.Save())

	if settings, err = r.differences(old, fresh); errors.Is(err, errNewFailed) {
		r.report.NewNotCompared = "with the old argument, " + err.Error()
	} else if err != nil {
		return nil, nil, err
	}

	// An earlier upgrade may have had the same argument, to no effect. Zeros show which fields depend on it, unless New
	// refuses them.
	if HasArgument(r.Upgrade) {
		dependent, err := r.differences(installation{module: next.module, argument: r.zeroArgument()}, fresh)
		if err != nil && !errors.Is(err, errNewFailed) {
			return nil, nil, err
		}
		for _, d := range dependent {
			if !slices.ContainsFunc(settings, func(s gostate.Change) bool { return s.Path == d.Path }) {
				settings = append(settings, d)
			}
		}
	}

	settings, err = r.withoutRandom(settings, next, fresh)
	return fresh, settings, err
}

func (r *rehearsal) zeroArgument() []byte {
	if r.Module.Interface == nil {
		return nil
	}
	types := r.Module.Interface.Init
	argument, _ := candidjson.Encode(clientjson.Literal(make([]any, len(types))), types) // New refuses an empty result
	return argument
}

// differences returns the changes from the result of an installation to fresh.
func (r *rehearsal) differences(i installation, fresh *gostate.State) ([]gostate.Change, error) {
	other, err := r.install(i)
	if err != nil {
		return nil, err
	}
	changes, err := gostate.Compare(other, fresh, "", gostate.Options{Values: listedSettings, ByField: true})
	if changes.More > 0 && i.seed == 0 {
		r.report.NewNotCompared = fmt.Sprintf("%d further entries of its result differ", changes.More)
	}
	return changes.List, err
}

// withoutRandom removes the settings that differ each time, such as a generated ID. It keeps added fields.
func (r *rehearsal) withoutRandom(settings []gostate.Change, i installation,
	fresh *gostate.State) ([]gostate.Change, error) {
	for i.seed = 1; i.seed <= otherSeeds && len(settings) > 0; i.seed++ {
		random, err := r.differences(i, fresh)
		if err != nil {
			return nil, err
		}
		settings = slices.DeleteFunc(settings, func(s gostate.Change) bool {
			isAddedField := s.Before == "" && isNestedField(s.Path)
			isSameField := func(c gostate.Change) bool { return c.Field == s.Field }
			return !isAddedField && slices.ContainsFunc(random, isSameField)
		})
	}
	return settings, nil
}

// isNestedField reports whether a path ends in a field of another struct than the state's own.
func isNestedField(path string) bool {
	return strings.Contains(path, ".") && !strings.HasSuffix(path, "]")
}

// judgeSetting reports the setting at a path, unless it takes effect or a migration has replaced it.
func (r *rehearsal) judgeSetting(fresh *gostate.State, path string) error {
	if isLost, err := differAt(fresh, r.next.state, path); !isLost {
		return err
	}

	options := gostate.Options{Familiar: r.Familiar}
	made, errMade := fresh.Lookup(path, options)
	saved, errSaved := r.old.state.LookupFrom(fresh, path, options)
	kept, errKept := r.next.state.Lookup(path, options)
	isChanged, err := differAt(r.old.state, r.next.state, path)

	setting := Setting{Path: path, New: settingText(made), Kept: settingText(kept)}
	isAdded := saved == nil && kept != nil && isNestedField(path)
	switch {
	case isAdded && kept.IsZero:
		r.report.Unset = append(r.report.Unset, setting)
	case !isChanged:
		r.report.Overridden = append(r.report.Overridden, setting)
	}
	return cmp.Or(errMade, errSaved, errKept, err)
}

// differAt reports whether two states differ at a path. They do not if both lack it.
func differAt(a, b *gostate.State, path string) (bool, error) {
	changes, err := gostate.Compare(a, b, path, gostate.Options{Values: 1})
	if errors.As(err, new(*gostate.PathError)) {
		return false, nil
	}
	return len(changes.List) > 0, err
}

// settingText returns a value as Setting has it.
func settingText(s *gostate.Summary) string {
	switch {
	case s == nil:
		return ""
	case !s.IsZero && (strings.Contains(s.Text, `"`) || strings.Contains(s.Text, "0x")):
		return "…"
	}
	return s.Text
}
