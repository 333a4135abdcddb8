package record

import (
	"cmp"
	"go/ast"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/raftfsm"
)

// likeliestFirst returns the tests in the order in which they should run, since a server has more tests than fit into
// the time. The likeliest to apply entries come first: tests that call Apply, directly or through a helper. Among
// equals, a test comes first if its file is named like the machine's, as fsm_test.go is for fsm.go.
//
// It goes by names alone, so a call of raft.Raft.Apply counts too. A mistake only changes which tests are left out.
func (b *Binary) likeliestFirst() []string {
	// mentionedBy maps an identifier to the functions in test files that use it.
	mentionedBy, isNearby := map[string][]string{}, map[string]bool{}
	for _, path := range b.source.paths {
		_, nodes := declarations(b.source.build.Files[path])
		for _, n := range nodes {
			fn, ok := n.(*ast.FuncDecl)
			if !ok || fn.Body == nil {
				continue
			}
			isNearby[fn.Name.Name] = slices.ContainsFunc(b.taps.Methods, func(t Tap) bool {
				return strings.HasPrefix(filepath.Base(path), strings.TrimSuffix(filepath.Base(t.File), ".go"))
			})
			for id := range gosource.Nodes[*ast.Ident](fn.Body) {
				mentionedBy[id.Name] = append(mentionedBy[id.Name], fn.Name.Name)
			}
		}
	}

	// Find the functions from which one of these names can be reached.
	applies := map[string]bool{}
	for queue := []string{"Apply", "ApplyBatch", raftfsm.Function}; len(queue) > 0; queue = queue[1:] {
		if name := queue[0]; !applies[name] {
			applies[name] = true
			queue = append(queue, mentionedBy[name]...)
		}
	}

	rank := func(test string) (n int) {
		if !applies[test] {
			n += 2
		}
		if !isNearby[test] {
			n++
		}
		return n
	}
	byRank := func(a, b string) int { return cmp.Compare(rank(a), rank(b)) }
	return slices.SortedStableFunc(slices.Values(b.Tests), byRank)
}
