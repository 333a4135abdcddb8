//go:build cgo

package gobuild

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

var fill = flag.String("fill", "",
	"the kinds of state with which TestFullMemory fills a module, such as blocks,texts,records")

// large runs the package testdata/large.
type large struct{ *upgraded }

func (l large) start(kind fsm.Kind, data string, worker bool) {
	m := l.change(kind)
	m.Arg = l.encode(fmt.Sprintf("(%q, %t)", data, worker), nil)
	l.apply(m, "^replied")
}

func (l large) update(method string, n int, want string) fsm.Result {
	l.Helper()
	return l.apply(fsm.Message{Kind: fsm.KindUpdate, Method: method, Arg: l.encode(fmt.Sprintf("(%d)", n), nil)}, want)
}

func TestRuntimeLimits(t *testing.T) {
	longtest.Require(t, "compiles a Go module")
	l := large{startProgram(t, "testdata/large", canister.OptBaseline)}

	// The first recursion leaves a large stack.
	l.start(fsm.KindInstall, "blocks", false)
	for range 3 {
		l.update("recurse", 100_000, "^replied")
		l.update("recurse", 1_000_000, "^trapped: call stack exhausted")
	}

	// A whole collection takes 1.3 billion units of fuel at 15 MiB already. A call in which the map grows takes up to 0.9.
	l.start(fsm.KindReinstall, "records", true)
	for units := range 80 {
		if r := l.update("add", 1, "^replied"); r.Fuel > 1_200_000_000 {
			t.Fatalf("with %d MiB and a goroutine, a call took %d units of fuel", units, r.Fuel)
		}

		// A query marks nothing, whether a cycle is due or under way.
		if r := l.scribble(16, l.machine.Query); r.Fuel > 20_000_000 {
			t.Errorf("with %d MiB, a query with 16 MiB of garbage took %d units of fuel", units, r.Fuel)
		}
	}

	// Much garbage is still collected.
	l.start(fsm.KindReinstall, "blocks", false)
	l.scribble(1500, l.machine.Query)
}

// scribble runs a query that makes garbage, and must reply.
func (l large) scribble(mebibytes int, query func(fsm.Query) (fsm.QueryResult, error)) fsm.Result {
	l.Helper()
	r, err := query(fsm.Query{Canister: "upgraded", Method: "scribble", Arg: l.encode(fmt.Sprintf("(%d)", mebibytes), nil)})
	l.check(err)
	if r.Status != fsm.StatusReplied {
		l.Fatalf("a query with %d MiB of garbage is %s: %s", mebibytes, r.Status, r.Text)
	}
	return r.Result
}

// TestFullMemory needs about 12 GB of memory. make go-memory runs it.
func TestFullMemory(t *testing.T) {
	if *fill == "" {
		t.Skip("-fill names no kind of state")
	}
	for data := range strings.SplitSeq(*fill, ",") {
		t.Run(data, func(t *testing.T) { large{startProgram(t, "testdata/large", canister.OptSpeed)}.fill(data) })
	}
}

// fill grows a state until a call fails. The program must then still answer, delete, and grow again.
func (l large) fill(data string) {
	// An explorer frees old pages without checkpoints, and hashes none.
	l.start(fsm.KindInstall, data, true)
	explorer := fsm.NewExplorer(l.machine)
	collectAt, most := uint64(0), uint64(0)
	send := func(method string, n int) fsm.Result {
		explorer.Wait(1e9)
		r, err := explorer.Send(fsm.Message{Kind: fsm.KindUpdate, Canister: "upgraded", Method: method,
			Arg: l.encode(fmt.Sprintf("(%d)", n), nil)}, fsm.Steering{})
		l.check(err)
		if explorer.Pages() > collectAt {
			explorer.Collect(nil)
			collectAt = explorer.Pages() + 1<<18
		}
		most = max(most, r.Result.Fuel)
		return r.Result
	}

	// Only blocks can be marked within the fuel of a query.
	garbage := 16
	if data == "blocks" {
		garbage = 1500
	}

	units := 0
	r := send("add", 1)
	for ; r.Status == fsm.StatusReplied; r = send("add", 1) {
		if units++; units%512 == 0 {
			l.Logf("%d calls, with at most %d million units of fuel", units, most/1e6)
			l.scribble(garbage, explorer.Read)
		}
	}
	l.Logf("%d calls, with at most %d million units of fuel; then %s: %s", units, most/1e6, r.Status, r.Text)
	if units < 3072 || !strings.Contains(r.Text, "the program has over 3328 MiB of data") {
		l.Errorf("the program failed before its memory was full, at %d units", units)
	}

	l.scribble(garbage, explorer.Read)
	for _, method := range slices.Concat(slices.Repeat([]string{"delete"}, 600), slices.Repeat([]string{"add"}, 200)) {
		if r := send(method, 1); r.Status != fsm.StatusReplied {
			l.Fatalf("afterwards, %s is %s: %s", method, r.Status, r.Text)
		}
	}
}

// Package guest declares the beginning of the runtime's pacer, since the binary has no type information for it.
func TestPacerMatchesTheRuntime(t *testing.T) {
	root, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		t.Fatal(err)
	}
	runtime := wordsOf(t, filepath.Join(strings.TrimSpace(string(root)), "src/runtime/mgcpacer.go"), "gcControllerState")
	for i, name := range wordsOf(t, "../guest/collector.go", "pacer") {
		if name != "_" && runtime[i] != name {
			t.Errorf("word %d is %s in the runtime, not %s", i, runtime[i], name)
		}
	}
}

// wordsOf returns a field's name for each word of a struct whose fields are words, or arrays of words.
func wordsOf(t *testing.T, path, name string) (words []string) {
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	for n := range ast.Preorder(file) {
		spec, ok := n.(*ast.TypeSpec)
		if !ok || spec.Name.Name != name {
			continue
		}
		for _, f := range spec.Type.(*ast.StructType).Fields.List {
			length := 1
			if array, ok := f.Type.(*ast.ArrayType); ok {
				length, _ = strconv.Atoi(array.Len.(*ast.BasicLit).Value)
			}
			for _, id := range f.Names {
				words = append(words, slices.Repeat([]string{id.Name}, length)...)
			}
		}
	}
	if len(words) == 0 {
		t.Fatalf("%s has no struct %s", path, name)
	}
	return words
}
