package fsmbuild

import (
	"go/ast"
	"go/token"
	"regexp"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fuzz/native"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/sourcetest"
)

// divided has @ at the beginning of each block, or # if the block handles an error.
const divided = `package p
type T[K any] struct{}
func (*T[K]) f(err error, p *int, c chan int) int {@
	n := 0
	if err != nil {# if p == nil {#} } else @if p != nil {@ n++ } else @if n > 0 {@} else {@ n-- }
	@if nil == err || n > 0 {@} else {#}
	@if err != nil || n > 0 {@}
	@switch { case (err != nil && n > 0):# fallthrough; default:@ }
	@switch func() any {@ return n }().(type) {}
//line other.y:7
	@select { case <-c:@ goto again; case c <- func() int {@ return n }():@ default:@ }
	@n++
again:
	@n++
	@outer: for range c {@ continue outer }
	@defer func() {@ goto end; end: @}()
	@{@ panic(n); @n++ }
	@return n;;
}`

func TestBlocksCompile(t *testing.T) {
	text := regexp.MustCompile(`[@#]`).ReplaceAllString(divided, "")
	code := sourcetest.Load(t, "p", text, nil)
	file := code.Fset.File(code.Files[0].Pos())
	d := newDivider(code, []ast.Node{code.Functions()[0]},
		func(pos token.Pos) token.Position { return file.PositionFor(pos, false) })

	var marks, probes []native.Insertion
	for _, b := range d.divide("p", []byte(text), `import lockstep_probe "probe"`) {
		mark := map[bool]string{false: "@", true: "#"}[d.blocks[b.ID].HandlesError]
		marks = append(marks, native.Insertion{At: file.Pos(b.Start), Text: mark})
		check(t, b.Function, "T.f")
	}
	check(t, string(native.Insert(file, []byte(text), marks)), divided)

	for _, i := range d.probes["p"] {
		probes = append(probes, native.Insertion{At: file.Pos(i.at.Offset), Text: i.text})
	}
	probed := string(native.Insert(file, []byte(text), probes))
	sourcetest.Load(t, "p", probed, map[string]string{"probe": "package probe; func Block(int) {}"})
	if strings.Count(probed, "\n") != strings.Count(text, "\n") {
		t.Errorf("lines have moved:\n%s", probed)
	}
}
