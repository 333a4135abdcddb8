package gobuild

import (
	"fmt"
	"go/types"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/internal/goclient"
)

// An error reaches a client as text. So that errors.Is and errors.As still work there, a reply also names the sentinel
// errors and error types that the error matches. This file finds both in the user's packages, and registers them in the
// module.

var errorInterface = types.Universe.Lookup("error").Type().Underlying().(*types.Interface)

// sentinels returns the user's exported error values, such as ErrNotFound, that the main package can name.
func sentinels(code *gosource.Code) (all []goclient.Sentinel) {
	// The first error with a label PACKAGE.NAME keeps it, and later ones get their import path. The root goes first.
	uses := map[string]int{}
	for _, p := range slices.Backward(code.UserPackages) {
		if !code.CanImport(p.ImportPath) {
			continue
		}
		for _, o := range gotypes.Objects[types.Object](p.Types) {
			_, isType := o.(*types.TypeName)
			if isType || !o.Exported() || !types.Implements(o.Type(), errorInterface) {
				continue
			}

			label := p.Name + "." + o.Name()
			uses[label]++
			if uses[label] > 1 {
				label = p.ImportPath + "." + o.Name()
			}
			all = append(all, goclient.Sentinel{Object: o, Label: label})
		}
	}

	// The short name is exact only if no other error has it, which is known only now.
	for i := range all {
		e := &all[i]
		e.ExactNames = []string{e.Pkg().Path() + "#" + e.Name()}
		if short := e.Pkg().Name() + "." + e.Name(); uses[short] == 1 {
			e.ExactNames = append(e.ExactNames, short)
		}
	}
	return all
}

// errorType is an exported type, or a pointer to one, that is an error.
type errorType struct {
	*types.TypeName
	// star is "*" for a pointer, and otherwise "".
	star string
	// obstacle says why the type's values cannot reach a client. It is "" if they can.
	obstacle string
}

// errorTypes returns the user's exported error types that the main package can name.
func errorTypes(code *gosource.Code) (all []errorType) {
	for _, p := range code.UserPackages {
		if !code.CanImport(p.ImportPath) {
			continue
		}
		for _, name := range gotypes.Objects[*types.TypeName](p.Types) {
			t, isNamed := types.Unalias(name.Type()).(*types.Named)
			if !isNamed || !name.Exported() || t.TypeParams().Len() > 0 || types.IsInterface(t) {
				continue
			}

			obstacle := goclient.ErrorTypeObstacle(t)
			if types.Implements(types.NewPointer(t), errorInterface) {
				all = append(all, errorType{TypeName: name, star: "*", obstacle: obstacle})
			}
			if types.Implements(t, errorInterface) {
				all = append(all, errorType{TypeName: name, obstacle: obstacle})
			}
		}
	}
	return all
}

// key returns the name of the type in a response. An alias has the name of its target, since a client uses reflection.
func (e errorType) key() string {
	target := types.Unalias(e.Type()).(*types.Named).Obj()
	return e.star + target.Pkg().Path() + "#" + target.Name()
}

// warnOfErrorTypes warns of each error type that errors.As cannot find in a client.
func warnOfErrorTypes(code *gosource.Code, d *diagnostics) {
	for _, e := range errorTypes(code) {
		if e.obstacle != "" && e.star != "" {
			d.warn(e.Pos(), `errors.As does not find %s behind the client: %s. Tag such a field json:"-"`,
				e.Name(), e.obstacle)
		}
	}
}

// addSentinels adds the file that lists the sentinels and the error types. A module without calls in JSON gets it too:
// the references make the linker keep code whose maps consume random numbers, and both modules must get the same
// numbers (see addRandomAlignment).
func (g *generator) addSentinels(guestPath string) {
	if g.fsm != nil { // its clients call its own server, and never the module
		return
	}

	var paths []string
	var imports, calls strings.Builder
	qualified := func(o types.Object) string {
		path := o.Pkg().Path()
		if !slices.Contains(paths, path) {
			fmt.Fprintf(&imports, "\tp%d %q\n", len(paths), path)
			paths = append(paths, path)
		}
		return fmt.Sprintf("p%d.%s", slices.Index(paths, path), o.Name())
	}

	for _, e := range sentinels(g.Code) {
		fmt.Fprintf(&calls, "\tguest.AddSentinel(%s, %q, %#v...)\n", qualified(e), e.Label, e.ExactNames)
	}
	var keys []string
	for _, e := range errorTypes(g.Code) {
		if e.obstacle == "" && !slices.Contains(keys, e.key()) {
			keys = append(keys, e.key())
			fmt.Fprintf(&calls, "\tguest.AddErrorType[%s%s](%q)\n", e.star, qualified(e), e.key())
		}
	}

	if len(paths) > 0 {
		g.files[filepath.Join(g.Root.Dir, mainDir, "sentinels.go")] = fmt.Appendf(nil, sentinelsTemplate,
			LanguageVersion, guestPath, &imports, splitInit(calls.String()))
	}
}

const sentinelsTemplate = `%spackage main

import (
	%q
%s)

func init() {
%s}
`
