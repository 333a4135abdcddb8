package gobuild

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/raftfsm"
)

// This file words the error of a build whose raft.FSM cannot be a module. Such a machine can still be judged natively,
// so the error usually ends with an outline: a skeleton of the lockstepFSM(t) that the user has to write.

// fsmRefusal is the error of a build whose raft.FSM cannot be a module.
type fsmRefusal struct {
	// reason is the cause in one sentence, without its full stop.
	reason string
	// text is the whole message.
	text string
	// lacksOutline is set if the package had no types yet, so that text does not end with the outline of lockstepFSM.
	lacksOutline bool
	// cause is the wrapped error. It may be nil.
	cause error
}

func (e *fsmRefusal) Error() string { return e.text }
func (e *fsmRefusal) Unwrap() error { return e.cause }

// cgoRefusal returns the refusal of a machine whose own package imports "C".
func cgoRefusal(syntax raftfsm.Syntax) error {
	reason := raftfsm.NeedsCgo(syntax.Type, `import "C"`)
	return &fsmRefusal{reason: reason, text: reason + ".", lacksOutline: true}
}

// missingCode matches the errors that follow if the build leaves out the files with cgo. A typo in a package
// with cgo matches too, and is then reported as a need for cgo. The build has failed either way.
var missingCode = regexp.MustCompile(`undefined|missing method|exclude all Go files`)

// explainFSMFailure replaces the compiler's errors with one message, if they show that a machine cannot run.
func explainFSMFailure(syntax raftfsm.Syntax, err error) error {
	if syntax.Type == "" {
		return err
	}
	if syntax.HasCgo && missingCode.MatchString(err.Error()) {
		return cgoRefusal(syntax)
	}

	var reason string
	switch failed, ok := errors.AsType[unpatchable](err); {
	case !ok:
		return err
	case failed.usesCgo:
		reason = raftfsm.NeedsCgo(syntax.Type, failed.path)
	case failed.onDisk:
		reason = raftfsm.OnDisk(syntax.Type, failed.path)
	default:
		return &fsmRefusal{reason: failed.path + " does not compile for wasip1", text: err.Error(), lacksOutline: true}
	}
	return &fsmRefusal{reason: reason, text: reason + unusedImportAdvice, lacksOutline: true}
}

const unusedImportAdvice = ". If only the server around the machine uses that library, move that code into a file " +
	"with //go:build !wasip1."

// explainFailure adds advice to err, the failure of a build of dir. The advice depends on whether the package has a
// raft.FSM, and on where it declares lockstepFSM.
func explainFailure(ctx context.Context, dir string, err error) error {
	s := settingsOf(ctx)
	syntax, declared := s.scanForFSM(dir), s.declarations(dir)
	refused, isRefused := errors.AsType[*fsmRefusal](err)

	// A broken toolchain or a missing module would fail a native build too, so the error must not recommend one.
	lacksTools := s.goVersion == "" || errors.Is(err, errExportData) || missingModule.MatchString(err.Error()) ||
		strings.HasPrefix(firstProblem(err), "go: ")

	switch misplaced := declared.misplaced(); {
	case lacksTools && !isRefused:
	case declared.hasNative() && isRefused:
		return needsModuleError(dir, refused.reason, err)
	case declared.hasNative():
		return needsModuleError(dir, firstProblem(err), err)
	case misplaced != "" && isRefused && !declared[0].InTest(): // the refusal may be about that function
		return errors.New(misplaced)
	case misplaced != "" && isRefused:
		return fmt.Errorf("%s.\n%s", refused.reason, misplaced)
	case misplaced != "":
		return fmt.Errorf("%w\n%s", err, misplaced)
	case isRefused && refused.lacksOutline:
		return fmt.Errorf("%w\n%s", err, nativeAdvice(ctx, dir, syntax))
	}
	return fmt.Errorf("%w%s", err, otherRaftAdvice(syntax))
}

// needsModuleError returns the error for a package in dir that cannot be a module, but whose tests declare lockstepFSM.
func needsModuleError(dir, reason string, cause error) error {
	text := fmt.Sprintf("this command needs a WebAssembly module, and the package cannot be built as one: %s.\n"+
		"`cluster fuzz --module %s` judges its raft.FSM natively", reason, dir)
	return &fsmRefusal{reason: reason, text: text, cause: cause}
}

// firstProblem returns the first line of err that is no heading.
func firstProblem(err error) string {
	heading, rest, _ := strings.Cut(err.Error(), "\n")
	if !strings.HasSuffix(heading, ":") {
		return heading
	}
	return CompileError(rest).Error()
}

// nativeAdvice returns the outline for a machine that does not compile for the target, from its source for the host.
func nativeAdvice(ctx context.Context, dir string, syntax raftfsm.Syntax) string {
	advice := raftfsm.NativeAdviceFor(syntax.Type)
	withUncompiled(ctx, dir, true, func(u *uncompiled) {
		if m := u.fsmSource().LikeliestMachine(); m != nil {
			advice = m.NativeAdvice()
		}
	})
	return advice
}
