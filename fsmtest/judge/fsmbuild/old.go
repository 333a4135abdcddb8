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

// BuildOld builds the machine in oldDir, an older version of that in newDir. The directives of both say what is
// local. The first of Built.Caveats says how the machine is created, unless its own lockstepFSM does that.
//
// It takes the first that builds and creates a machine: the old version's lockstepFSM, the new version's, and the old
// version's constructor. That comes last because machines with other settings differ for no fault.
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
		b.Warnings = append(b.Warnings, fmt.Sprintf("its own %s cannot be used (%s)", raftfsm.Function, brief(ownErr)))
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

// try builds the machine in one way, and creates it once.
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

// borrow builds the machine with the new version's lockstepFSM.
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

// construct builds the machine with its constructor. borrowErr is nil if the new version has no lockstepFSM either.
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

	// The user has chosen the new machine's settings. An old one with a limit of 4 would differ from it at once.
	if b.guessedSettings != nil {
		return nil, b.guessedSettings
	}
	cause := "--init does not fit it"
	if borrowErr != nil {
		cause = fmt.Sprintf("the new version's %s does not fit it (%s)", raftfsm.Function, brief(borrowErr))
	}
	b.CreationAdvice = old.advice()
	b.Warnings = append(b.Warnings,
		"the old machine may have other settings than the new one, since "+cause+". "+b.CreationAdvice)
	return b.createdBy(b.Creation + ", perhaps with other settings than the new one"), nil
}

func (b *Built) createdBy(how string) *Built {
	b.Creation = how
	b.Caveats = append([]string{b.CreationCaveat()}, b.Caveats...)
	return b
}

// CreationCaveat returns the clause that says how the machine of BuildOld is created.
func (b *Built) CreationCaveat() string { return "the old machine was created by " + b.Creation }

// explain returns the error after all attempts. borrowErr may be nil.
func (old oldBuild) explain(ownErr, borrowErr error) error {
	own, ok := errors.AsType[*gobuild.CreationError](ownErr)
	if !ok { // a further function would not help, as with code that does not compile
		return ownErr
	}

	text := own.Reason + ".\n"
	if borrowErr != nil {
		text += fmt.Sprintf("The new version's %s does not fit it: %s\n", raftfsm.Function, reason(borrowErr))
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

// reason returns the text of an error without an outline.
func reason(err error) string {
	if e, ok := errors.AsType[*gobuild.CreationError](err); ok {
		return e.Reason
	}
	return err.Error()
}

// compilerError matches one error of the compiler, with its indented lines.
var compilerError = regexp.MustCompile(`(?m)^\S+\.go:\d+:\d+: .*(\n\t.*)*`)

// brief returns the beginning of reason(err) on one line, without a stack. The compiler's first error stays whole.
func brief(err error) string {
	const shown = 200
	text, _, _ := strings.Cut(reason(err), "\ngoroutine ")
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
