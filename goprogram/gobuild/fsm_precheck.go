package gobuild

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"go/ast"
	"go/types"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/raftfsm"
)

// Compiling a server for wasip1 can take minutes, only to find that its raft.FSM cannot be a module. So the first build
// of a package looks for that refusal in the source alone, by the same analysis. In any doubt, this precheck leaves the
// decision to the build.
//
// The size of a module is never judged here: only the linker knows which code and embedded files it drops.

// IsRefusedEarly reports whether Build would refuse the package in dir before it compiles anything.
func IsRefusedEarly(ctx context.Context, dir string, o Options) bool {
	check := func(ctx context.Context) error { return precheck(ctx, dir, o) }
	return withSettings(ctx, dir, o.Flags, check) != nil
}

// precheck returns the error with which loadProgram would refuse the machine in dir, or nil if it knows of none.
func precheck(ctx context.Context, dir string, o Options) (err error) {
	if o.Cache.Get(builtKey(ctx, dir, o)) != nil {
		return nil
	}
	syntax := settingsOf(ctx).scanForFSM(dir)
	if syntax.Type == "" && !syntax.HasFunction {
		return nil
	}

	withUncompiled(ctx, dir, false, func(u *uncompiled) {
		if refused, ok := errors.AsType[*fsmRefusal](u.predictRefusal(syntax, o.Flags.PreferFSM)); ok {
			err = refused
		}
	})
	return err
}

// markBuilt lets later builds of dir skip the precheck, since Go's build cache now has its dependencies.
func markBuilt(ctx context.Context, dir string, o Options) {
	if key := builtKey(ctx, dir, o); o.Cache.Get(key) == nil {
		o.Cache.Put(key, []byte("built"))
	}
}

// builtKey returns the cache key under which markBuilt records that dir has been built.
func builtKey(ctx context.Context, dir string, o Options) string {
	dir, _ = filepath.Abs(dir) // without a working directory, go list fails too
	id := fmt.Sprintln(dir, settingsOf(ctx).goVersion, o.Flags.PreferFSM)
	return fmt.Sprintf("%x.checked", sha256.Sum256([]byte(id)))
}

// undefinedName matches the error for a name that the package itself lacks, which no patch of a dependency can fix.
var undefinedName = regexp.MustCompile(`^undefined: [\pL\pN_]+$`)

// predictRefusal makes the decisions of loadProgram on the uncompiled source. It returns nil if it is unsure. Only an
// *fsmRefusal is a prediction: the caller ignores other errors.
func (u *uncompiled) predictRefusal(syntax raftfsm.Syntax, preferFSM bool) error {
	// This source was listed with the tag lockstep, which an ordinary program is built without. If the tag selects
	// files, the source does not show that program.
	mayBeOrdinary := u.Root.Types.Scope().Lookup("New") != nil && !syntax.HasFunction
	isTagged := func(p *gosource.Checked) bool { return u.settings.scanForFSM(p.Dir).HasTag }
	if mayBeOrdinary && slices.ContainsFunc(u.UserPackages, isTagged) {
		return nil
	}

	// A root package with cgo is never patched, so a name that it lacks stays missing. In any other root package, a
	// patch may fix the errors with declarations from the files for the host.
	var hasErrors, lacksName bool
	for _, e := range u.errors {
		if u.PackageAt(e.Pos) == u.Root {
			hasErrors = true
			lacksName = lacksName || undefinedName.MatchString(e.Msg)
		}
	}
	switch {
	case syntax.HasCgo && syntax.Type != "" && lacksName:
		return cgoRefusal(syntax)
	case hasErrors, mayBeOrdinary && u.staysOrdinary(preferFSM):
		return nil
	}

	// Type errors make the result unsure in two ways. A missing type may hide the machine, or the constructor that the
	// user's lockstepFSM is. Or an error may lie in a declaration that decides the refusal.
	m := u.fsmSource().LikeliestMachine()
	isUnknown := m == nil || (syntax.HasFunction && m.Constructor == nil)
	if (isUnknown && len(u.errors) > 0) || (!isUnknown && slices.ContainsFunc(m.RefusalCode(), u.isIncomplete)) {
		return nil
	}
	return u.selectFSM(syntax)
}

// isIncomplete reports whether a patch may change decl, or a type that it uses.
func (u *uncompiled) isIncomplete(decl ast.Node) bool {
	for _, o := range u.Uses(decl) {
		if isInvalid(o) {
			return true
		}
	}
	return slices.ContainsFunc(u.errors, func(e types.Error) bool { return gosource.Has(decl, e.Pos) })
}

// isInvalid reports whether the type of o mentions a type that is missing. The type checker reports no error for the
// uses of such an object, so the errors alone would not show it.
func isInvalid(o types.Object) bool {
	switch o.(type) {
	case *types.Builtin, *types.Label, *types.PkgName, nil: // these have no type
		return false
	}
	return strings.Contains(o.Type().Underlying().String(), types.Typ[types.Invalid].Name())
}
