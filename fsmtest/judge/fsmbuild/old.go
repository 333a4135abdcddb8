package fsmbuild

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/raftfsm"
	"github.com/lockstep-raft/lockstep/internal/host/gitrev"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
)

// BuildOld builds the old version's machine for the search of an upgrade. oldDir has the old version of the package in
// newDir. The directives of both versions say which fields are local. The first of Built.Caveats says how the machine
// is created, unless the old version's own lockstepFSM creates it.
//
// It uses the first of these that compiles and creates a machine: the old version's lockstepFSM, the new version's
// lockstepFSM, and the old version's constructor. The constructor comes last, since it may give the machine other
// settings, and the versions would then differ without a defect.
//
// o.Module may be the module of either version. o.Discover and o.KeepTests are implied.
func BuildOld(ctx context.Context, oldDir, newDir string, o Options) (*Built, error) {
	o.newer = newDir
	o.Discover = true
	o.KeepTests = true

	b, err := oldBuild{dir: oldDir, options: o}.run(ctx)
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("build the old version in %s: %w", oldDir, err)
	}
	return b, nil
}

// oldBuild has the arguments of BuildOld.
type oldBuild struct {
	dir     string
	options Options
}

// run tries the ways to create the machine, in the order that BuildOld describes.
func (old oldBuild) run(ctx context.Context) (*Built, error) {
	hasOwn, err := gobuild.DeclaresFSM(ctx, old.dir)
	if err != nil {
		return nil, err
	}

	var b *Built
	var ownErr error
	if hasOwn {
		if b, ownErr = old.try(ctx, nil, gobuild.NoBorrowing); ownErr == nil {
			return b, nil
		}
	}

	b, borrowErr := old.borrow(ctx)
	switch {
	case borrowErr == nil && hasOwn:
		b.Warnings = append(b.Warnings,
			fmt.Sprintf("its own %s cannot be used (%s)", raftfsm.Function, briefReason(ownErr)))
		return b, nil
	case borrowErr == nil:
		return b, nil
	case errors.Is(borrowErr, gobuild.ErrNothingToBorrow):
		borrowErr = nil
	}

	if !hasOwn {
		if b, ownErr = old.construct(ctx, borrowErr); ownErr == nil {
			return b, nil
		}
	}
	return nil, old.explain(ownErr, borrowErr)
}

// try builds the machine in one way, and creates it once to see that this works.
func (old oldBuild) try(ctx context.Context, module *gobuild.ModuleFSM, how gobuild.Borrowing) (*Built, error) {
	o := old.options
	o.Module = module
	o.borrow = how
	b, err := buildConfirmed(ctx, old.dir, o)
	if err != nil {
		return nil, err
	}

	name, output, err := b.create(ctx)
	switch {
	case errors.Is(err, sandbox.ErrUnavailable): // the judge reports that
	case err != nil:
		return nil, err
	case name == "":
		return nil, &gobuild.CreationError{Reason: b.Creation + " fails:\n" + textfile.Escape(firstLines(output), "\n\t"),
			Advice: raftfsm.NativeAdviceFor("machine")}
	}
	return b, nil
}

// borrow builds the old machine with the new version's lockstepFSM. That function first gets the helpers of the new
// tests, and then the helpers with the same names in the old tests.
func (old oldBuild) borrow(ctx context.Context) (*Built, error) {
	const how = "the new version's " + raftfsm.Function
	b, err := old.try(ctx, nil, gobuild.WithNewerHelpers)
	if err == nil {
		return b.createdBy(how), nil
	}

	if !errors.Is(err, gobuild.ErrNothingToBorrow) {
		if b, err := old.try(ctx, nil, gobuild.WithOlderHelpers); err == nil {
			return b.createdBy(how + " with the old tests' " + strings.Join(b.olderHelpers, ", ")), nil
		}
	}
	return nil, err
}

// construct builds the machine with its constructor: with the arguments of --init if they fit, and otherwise with
// default arguments. borrowErr says why the new version's lockstepFSM cannot be used, and is nil if there is none.
func (old oldBuild) construct(ctx context.Context, borrowErr error) (*Built, error) {
	module := old.options.Module
	hasInit := module != nil && module.HasArguments()
	if hasInit {
		if b, err := old.try(ctx, module, gobuild.NoBorrowing); err == nil {
			return b.createdBy(module.Constructor + " with the arguments of --init"), nil
		}
	}

	b, err := old.try(ctx, nil, gobuild.NoBorrowing)
	if err != nil {
		return nil, err
	}
	if borrowErr == nil && !hasInit {
		return b.createdBy(b.Creation), nil
	}

	// The user has chosen the new machine's settings. An old machine with a made-up setting, such as a limit of 4,
	// would differ from it at once.
	if b.guessedSettings != nil {
		return nil, b.guessedSettings
	}
	cause := "--init does not fit it"
	if borrowErr != nil {
		cause = fmt.Sprintf("the new version's %s does not fit it (%s)", raftfsm.Function, briefReason(borrowErr))
	}
	b.CreationAdvice = old.advice()
	b.Warnings = append(b.Warnings,
		"the old machine may have other settings than the new one, since "+cause+". "+b.CreationAdvice)
	return b.createdBy(b.Creation + ", perhaps with other settings than the new one"), nil
}

// createdBy records how the old machine is created, in b.Creation and as the first caveat, and returns b.
func (b *Built) createdBy(how string) *Built {
	b.Creation = how
	b.Caveats = append([]string{b.CreationCaveat()}, b.Caveats...)
	return b
}

// CreationCaveat returns the clause that says how the machine of BuildOld is created.
func (b *Built) CreationCaveat() string { return "the old machine was created by " + b.Creation }

// explain returns the error after all attempts have failed. ownErr is the error of the old version's lockstepFSM or
// constructor. borrowErr is that of the new version's lockstepFSM, or nil.
func (old oldBuild) explain(ownErr, borrowErr error) error {
	own, ok := errors.AsType[*gobuild.CreationError](ownErr)
	if !ok { // writing a lockstepFSM would not help, as when the code does not compile
		return ownErr
	}

	text := own.Reason + ".\n"
	if borrowErr != nil {
		text += fmt.Sprintf("The new version's %s does not fit it: %s\n", raftfsm.Function, errorReason(borrowErr))
	}
	return fmt.Errorf("%s%s. Give the machine the settings of the new one.\n%s", text, old.advice(), own.Advice)
}

// advice says how to give the old version its own lockstepFSM.
func (old oldBuild) advice() string {
	if isRevision := gitrev.Env(old.dir) != nil; isRevision {
		return fmt.Sprintf("Check the revision out with `git worktree add ../old REVISION`, put a %s into the "+
			"package there, and give its directory to --upgrade-from", raftfsm.Function)
	}
	return fmt.Sprintf("Put a %s into %s", raftfsm.Function, old.dir)
}

// errorReason returns the text of an error. For a CreationError, it omits the advice.
func errorReason(err error) string {
	if e, ok := errors.AsType[*gobuild.CreationError](err); ok {
		return e.Reason
	}
	return err.Error()
}

// compilerError matches one error of the compiler, with its indented lines.
var compilerError = regexp.MustCompile(`(?m)^\S+\.go:\d+:\d+: .*(\n\t.*)*`)

// briefReason returns the beginning of errorReason(err) on one line, without a stack. The compiler's first error stays
// whole.
func briefReason(err error) string {
	const shown = 200
	text, _, _ := strings.Cut(errorReason(err), "\ngoroutine ")
	found := compilerError.FindAllStringIndex(text, 2)
	if len(found) > 1 {
		text = text[:found[0][1]] + "; more errors follow"
	}

	text = strings.Join(strings.Fields(text), " ")
	if found == nil {
		return display.Truncated(text, shown)
	}
	return text
}
