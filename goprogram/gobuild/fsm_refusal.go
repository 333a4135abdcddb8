package gobuild

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/raftfsm"
)

// This file words the failure of a build whose raft.FSM cannot be a module.

// noModule is such a failure.
type noModule struct {
	// reason is one sentence without its full stop, and text the whole message.
	reason, text string
	// lacksOutline is set if the package had no types yet, so that text does not end with the outline of lockstepFSM.
	lacksOutline bool
	cause        error // may be nil
}

func (e *noModule) Error() string { return e.text }
func (e *noModule) Unwrap() error { return e.cause }

func importsC(syntax raftfsm.Syntax) error {
	reason := raftfsm.NeedsCgo(syntax.Type, `import "C"`)
	return &noModule{reason: reason, text: reason + ".", lacksOutline: true}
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
		return importsC(syntax)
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
		return &noModule{reason: failed.path + " does not compile for wasip1", text: err.Error(), lacksOutline: true}
	}
	return &noModule{reason: reason, text: reason + unusedImportAdvice, lacksOutline: true}
}

const unusedImportAdvice = ". If only the server around the machine uses that library, move that code into a file " +
	"with //go:build !wasip1."

// explainFailure returns the final error of a build of dir that has failed with err.
func explainFailure(ctx context.Context, dir string, err error) error {
	s := settingsOf(ctx)
	syntax, declared := s.scanForFSM(dir), s.declarations(dir)
	refused, isRefused := errors.AsType[*noModule](err)

	// These would fail a native build too.
	lacksTools := s.goVersion == "" || errors.Is(err, errExportData) || missingModule.MatchString(err.Error()) ||
		strings.HasPrefix(firstProblem(err), "go: ")

	switch misplaced := declared.misplaced(); {
	case lacksTools && !isRefused:
	case declared.hasNative() && isRefused:
		return needsModule(dir, refused.reason, err)
	case declared.hasNative():
		return needsModule(dir, firstProblem(err), err)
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

// needsModule returns the error of a command that builds dir, whose tests declare lockstepFSM.
func needsModule(dir, reason string, cause error) error {
	text := fmt.Sprintf("this command needs a WebAssembly module, and the package cannot be built as one: %s.\n"+
		"`cluster fuzz --module %s` judges its raft.FSM natively", reason, dir)
	return &noModule{reason: reason, text: text, cause: cause}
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
		if m := u.fsmSource().Likeliest(); m != nil {
			advice = m.NativeAdvice()
		}
	})
	return advice
}
