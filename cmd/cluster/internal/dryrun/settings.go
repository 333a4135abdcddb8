package dryrun

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/node/preflight"
)

// compareWithNew reports what the new version's New makes, and the upgrade discards.
func (r *rehearsal) compareWithNew() error {
	old := preflight.Installation{Module: r.old.module.Wasm, Argument: []byte(preflight.NoArguments)}
	if d := r.old.module.Interface; d == nil || len(d.Init) > 0 {
		// The new version has the same argument, and shows it even if an early release has built the old one.
		keeper := r.next.state
		if preflight.HasArgument(&r.Upgrade) {
			keeper = r.old.state
		}
		if saved, err := keeper.Argument(); err == nil {
			old.Argument = saved
		} else {
			r.report.NewNotCompared = err.Error()
		}
	}

	fresh, settings, err := r.newSettings(old)
	if errors.Is(err, preflight.ErrNewFailed) {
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
func (r *rehearsal) newSettings(
	old preflight.Installation,
) (fresh *gostate.State, settings []gostate.Change, err error) {
	next := preflight.Installation{Module: r.Module.Wasm, Argument: old.Argument}
	if preflight.HasArgument(&r.Upgrade) {
		next.Argument = r.Upgrade.Arg
	}
	if fresh, err = r.installer().Install(next); err != nil {
		return nil, nil, err
	}
	r.fresh = new(r.explorer.Save())

	if settings, err = r.differences(old, fresh); errors.Is(err, preflight.ErrNewFailed) {
		r.report.NewNotCompared = "with the old argument, " + err.Error()
	} else if err != nil {
		return nil, nil, err
	}

	// An earlier upgrade may have had the same argument, to no effect. Zeros show which fields depend on it, unless New
	// refuses them.
	if preflight.HasArgument(&r.Upgrade) {
		zeros := preflight.Installation{Module: next.Module, Argument: preflight.ZeroArgument(r.Module.Interface)}
		dependent, err := r.differences(zeros, fresh)
		if err != nil && !errors.Is(err, preflight.ErrNewFailed) {
			return nil, nil, err
		}
		for _, d := range dependent {
			if !slices.ContainsFunc(settings, func(s gostate.Change) bool { return s.Path == d.Path }) {
				settings = append(settings, d)
			}
		}
	}

	settings, err = r.installer().WithoutRandom(settings, next, fresh)
	return fresh, settings, err
}

// differences returns the changes from the result of an installation to fresh.
func (r *rehearsal) differences(i preflight.Installation, fresh *gostate.State) ([]gostate.Change, error) {
	changes, err := r.installer().Differences(i, fresh)
	if changes.More > 0 {
		r.report.NewNotCompared = fmt.Sprintf("%d further entries of its result differ", changes.More)
	}
	return changes.List, err
}

func (r *rehearsal) installer() *preflight.Installer {
	return &preflight.Installer{Explorer: r.explorer, Name: r.report.Name, Caller: r.Upgrade.Caller,
		Context: context.Background()}
}

// judgeSetting reports the setting at a path, unless it takes effect or a migration has replaced it.
func (r *rehearsal) judgeSetting(fresh *gostate.State, path string) error {
	if isLost, err := preflight.DifferAt(fresh, r.next.state, path); !isLost {
		return err
	}

	options := gostate.Options{Familiar: r.Familiar}
	made, errMade := fresh.Lookup(path, options)
	saved, errSaved := r.old.state.LookupFrom(fresh, path, options)
	kept, errKept := r.next.state.Lookup(path, options)
	isChanged, err := preflight.DifferAt(r.old.state, r.next.state, path)

	setting := Setting{Path: path, New: settingText(made), Kept: settingText(kept)}
	isAdded := saved == nil && kept != nil && preflight.IsNestedField(path)
	switch {
	case isAdded && kept.IsZero:
		r.report.Unset = append(r.report.Unset, setting)
	case !isChanged:
		r.report.Overridden = append(r.report.Overridden, setting)
	}
	return cmp.Or(errMade, errSaved, errKept, err)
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
