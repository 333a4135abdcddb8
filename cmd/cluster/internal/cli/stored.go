package cli

import (
	"errors"

	"github.com/lockstep-raft/lockstep/fuzz/application"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// WarnOfOutdated names the programs that keep a stored module in place of a new build, and the commands that upgrade
// them.
func WarnOfOutdated(app *application.App) {
	for _, name := range app.Outdated {
		app.Warn(name + " keeps its stored module: the source is the same, but Lockstep or Go now builds it " +
			"differently. To install the new build while cluster up runs:\n  cluster upgrade " + programArgs(app, name))
	}
}

// AdviseUpgrade adds the commands that replace a canister's module to an *application.OtherModuleError. It returns any
// other error as it is.
func AdviseUpgrade(app *application.App, err error) error {
	other, ok := errors.AsType[*application.OtherModuleError](err)
	if !ok {
		return err
	}
	args := programArgs(app, other.Name)
	return wording.Errorf("%w\nStart cluster up without --module. Then upgrade the canister, or discard its state:\n"+
		"  cluster upgrade %s\n  cluster install --mode reinstall %s", err, args, args)
}

// programArgs returns the name and the path of a --module, as arguments of a command.
func programArgs(app *application.App, name string) string {
	for _, text := range app.Spec.Modules {
		if other, path := application.SplitModule(text); other == name {
			return name + " " + QuoteArg(path)
		}
	}
	return name
}
