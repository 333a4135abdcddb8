package gobuild

import (
	"fmt"
	"go/types"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/gobuild/goclient"
	"github.com/lockstep-raft/lockstep/internal/gosource/gotypes"
)

// sentinels returns the user's exported errors that the main package can name. A raft.FSM has none: its clients are
// those of its own Raft.
func (s *source) sentinels() (all []goclient.Sentinel) {
	if s.fsm != nil {
		return nil
	}

	errorType := types.Universe.Lookup("error").Type().Underlying().(*types.Interface)
	uses := map[string]int{}
	for _, p := range slices.Backward(s.Users) { // the root is the last
		if !s.CanImport(p.ImportPath) {
			continue
		}
		for _, o := range gotypes.Objects[types.Object](p.Types) {
			_, isType := o.(*types.TypeName)
			if isType || !o.Exported() || !types.Implements(o.Type(), errorType) {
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

	for i := range all {
		e := &all[i]
		e.ExactNames = []string{e.Pkg().Path() + "#" + e.Name()}
		if short := e.Pkg().Name() + "." + e.Name(); uses[short] == 1 {
			e.ExactNames = append(e.ExactNames, short)
		}
	}
	return all
}

// addSentinels adds the file that lists the sentinels. A module without calls in JSON gets it too: the references make
// the linker keep code whose maps draw random numbers, and both modules must draw the same ones.
func (s *source) addSentinels(files overlay, guestPath string) {
	var paths []string
	var imports, calls strings.Builder
	for _, e := range s.sentinels() {
		path := e.Pkg().Path()
		if !slices.Contains(paths, path) {
			fmt.Fprintf(&imports, "\tp%d %q\n", len(paths), path)
			paths = append(paths, path)
		}
		fmt.Fprintf(&calls, "\tguest.AddSentinel(p%d.%s, %q, %#v...)\n", slices.Index(paths, path), e.Name(), e.Label,
			e.ExactNames)
	}

	if len(paths) > 0 {
		files[filepath.Join(s.Root.Dir, mainDir, "sentinels.go")] = fmt.Appendf(nil, sentinelsTemplate, languageVersion,
			guestPath, &imports, splitInit(calls.String()))
	}
}

const sentinelsTemplate = `%spackage main

import (
	%q
%s)

func init() {
%s}
`
