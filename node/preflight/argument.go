package preflight

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
)

// checkArgument refuses an upgrade of a Go package whose argument changes a value that the saved state overrides.
func (u *upgrade) checkArgument(ctx context.Context) error {
	if !HasArgument(u.Message) || u.isAccepted(IgnoredArg) {
		return nil
	}
	live, err := u.installed.Open()
	if errors.Is(err, gostate.ErrNotGo) {
		return nil
	}

	var fields []string
	if err == nil {
		// A module of an early release may not show its argument. Zeros then stand for it.
		stored, _ := live.Argument()
		if bytes.Equal(bytes.TrimSuffix(stored, []byte(codec.StoredSuffix)), u.Arg) {
			return nil
		}
		err = u.withInstaller(ctx, func(in *Installer, old []byte) (err error) {
			fields, err = u.overriddenFields(in, live, Installation{Module: old, Argument: stored})
			return err
		})
	}

	finding := Finding{Risk: IgnoredArg, Fix: "Set the value in a migration or a method, or leave out --arg."}
	switch {
	case errors.Is(err, errNoFreshState): // the upgrade fails too, and says why
	case errors.Is(err, ErrNewFailed), errors.Is(err, gostate.ErrUnknownLayout), errors.Is(err, gostate.ErrNotGo):
		finding.Problems = []string{"the saved state may override --arg, which cannot be checked: " + err.Error()}
	case err != nil:
		return err
	case len(fields) > 0:
		finding.Problems = []string{"--arg has no effect on " + strings.Join(fields, ", ") +
			": the saved state overrides New"}
	}
	u.report.Add(finding, nil)
	return nil
}

var errNoFreshState = errors.New("the argument is refused")

// overriddenFields returns the fields that the argument changes in the result of New, but not in the upgraded state.
// old is the installation of the live state.
func (u *upgrade) overriddenFields(in *Installer, live *gostate.State, old Installation) (fields []string, _ error) {
	next := Installation{Module: u.Module, Argument: u.Arg}
	fresh, err := in.Install(next)
	if errors.Is(err, ErrNewFailed) {
		return nil, errNoFreshState
	} else if err != nil {
		return nil, err
	}
	settings, err := u.changedSettings(in, old, next, fresh)
	if err != nil || len(settings) == 0 {
		return nil, err
	}

	// A field escapes the saved state if it is new or tagged, or if a migration sets it. An upgrade of a new
	// installation shows that, without a copy of the live state. If that fails, no field counts as escaping.
	before, err := in.Install(old)
	var after *gostate.State
	if err == nil {
		after, err = in.send(fsm.KindUpgrade, next)
	}
	if errors.Is(err, ErrNewFailed) {
		before, after = live, live
	} else if err != nil {
		return nil, err
	}

	for _, s := range settings {
		if slices.Contains(fields, s.Field) {
			continue
		}
		isMissed, errMissed := DifferAt(fresh, after, s.Path)
		isReplaced, errReplaced := DifferAt(before, after, s.Path)
		isOutdated, errOutdated := DifferAt(fresh, live, s.Path) // a method may have set the value already
		if err := cmp.Or(errMissed, errReplaced, errOutdated); err != nil {
			return nil, err
		}
		if isMissed && !isReplaced && isOutdated {
			fields = append(fields, s.Field)
		}
	}
	return fields, nil
}

// changedSettings returns the values in fresh that the new version's New makes otherwise from the old argument.
func (u *upgrade) changedSettings(in *Installer, old, next Installation,
	fresh *gostate.State) ([]gostate.Change, error) {
	changes, err := in.Differences(Installation{Module: next.Module, Argument: old.Argument}, fresh)

	// If New's parameters have changed, the values count that depend on them, and that the old New made otherwise.
	if errors.Is(err, ErrNewFailed) {
		d, _ := candid.Parse(interfaceOf(u.next)) // without one, the installation fails again
		changes, err = in.Differences(Installation{Module: next.Module, Argument: ZeroArgument(d)}, fresh)
		if err == nil {
			changes.List, err = in.withoutUnchanged(changes.List, old, fresh)
		}
	}

	// If it refuses zeros too, only the old version's New is left to compare with.
	if errors.Is(err, ErrNewFailed) {
		changes, err = in.Differences(old, fresh)
	}
	if err != nil {
		return nil, err
	}
	return in.WithoutRandom(changes.List, next, fresh)
}

// withoutUnchanged removes the settings that have the same value in fresh as in the result of old.
func (in *Installer) withoutUnchanged(settings []gostate.Change, old Installation,
	fresh *gostate.State) (changed []gostate.Change, _ error) {
	before, err := in.Install(old)
	if errors.Is(err, ErrNewFailed) { // its argument is unknown
		return settings, nil
	} else if err != nil {
		return nil, err
	}

	for _, s := range settings {
		isChanged, err := DifferAt(before, fresh, s.Path)
		if err != nil {
			return nil, err
		}
		if isChanged {
			changed = append(changed, s)
		}
	}
	return changed, nil
}
