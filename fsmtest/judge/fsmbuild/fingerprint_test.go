package fsmbuild

import (
	"go/ast"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/sourcetest"
)

const fingerprinted = `package p
func f(t T, op, n int) { local := 7; switch op {
case 1: n += limit
case 2: n += table[0]
case 3: n += t.most
case 4: n += local
case 5: if n > 1 {
	n-- }
	n *= 2
}}
const base, limit = 5, base + 1
var table = []int{8}
type T struct{ most int }
var _ = T{most: 9}`

func linesByFingerprint(t *testing.T, text string) map[string]int {
	code := sourcetest.Load(t, "p", text, nil)
	d := newDivider(code, []ast.Node{code.Functions()[0]}, code.Fset.Position)
	lines := map[string]int{}
	for _, b := range d.divide("p", []byte(text), "") {
		lines[d.fingerprints[b.ID]] = 1 + strings.Count(text[:b.Start], "\n")
	}
	return lines
}

func TestFingerprintsShowTheChangedBlocks(t *testing.T) {
	for _, c := range []struct {
		name, old, new string
		lines          []int
	}{
		{"layout", "n > 1", "n > // why\n1", nil},
		{"a comment", "func f", "// f counts.\nfunc f", nil},
		{"a move", "case 1: n += limit\ncase 2: n += table[0]", "case 2: n += table[0]\ncase 1: n += limit", nil},
		{"a constant", "= 5,", "= 6,", []int{3}},
		{"a variable", "{8}", "{9}", []int{4}},
		{"a field", "most: 9", "most: 8", []int{5}},
		{"a local variable", ":= 7", ":= 8", []int{2, 6}},
		{"an operator", "n > 1", "n >= 1", []int{7, 7, 9}},
		{"an inserted branch", "n *= 2", "if n == 0 { return }; n *= 2", []int{9}},
		{"appended code", "\n}}", "\n}; n++ }", []int{2}},
		{"a new case", "case 5:", "case 6:\ncase 5:", []int{2}},
	} {
		newer := linesByFingerprint(t, strings.Replace(fingerprinted, c.old, c.new, 1))
		var lines []int
		for f, line := range linesByFingerprint(t, fingerprinted) {
			if newer[f] == 0 {
				lines = append(lines, line)
			}
		}
		slices.Sort(lines)
		if !slices.Equal(lines, c.lines) {
			t.Errorf("%s changes the blocks in lines %v, want %v", c.name, lines, c.lines)
		}
	}
}
