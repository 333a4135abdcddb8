package gobuild

import (
	"bytes"
	"fmt"
	"go/parser"
	"go/token"
	"go/types"
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

func TestSnapshotPairs(t *testing.T) {
	const inBytes, fromBytes = "() ([]byte, error)", "([]byte) error"
	cases := []struct {
		snapshot, restore string
		want              bool
	}{
		{inBytes, fromBytes, true},
		{"() []byte", "([]byte)", true},
		{"(io.Writer) error", "(io.Reader) error", true},
		{"(context.Context, io.WriteCloser) (int64, error)", "(context.Context, io.ReadCloser) error", true},
		{"() (io.ReadCloser, error)", fromBytes, true},
		{"() (string, error)", fromBytes, false},
		{"(int) []byte", fromBytes, false},
		{"() error", fromBytes, false},
		{inBytes, "(string) error", false},
		{inBytes, "(...byte) error", false},
		{inBytes, "([]byte) (bool, error)", false},
	}

	source := "package p\nimport (\n\"context\"\n\"io\"\n)\n"
	for i, c := range cases {
		source += fmt.Sprintf("type T%d struct{}\nfunc (*T%[1]d) Snapshot%s { panic(0) }\n"+
			"func (*T%[1]d) Restore%[3]s { panic(0) }\n", i, c.snapshot, c.restore)
	}
	dir := testfiles.Write(t, map[string]string{"go.mod": "module p\ngo 1.24\n", "p.go": source})
	s, err := load(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}

	for i, c := range cases {
		pair := findPair(types.NewPointer(s.Root.Types.Scope().Lookup(fmt.Sprint("T", i)).Type()))
		if (pair.snapshot != nil) != c.want || (pair.mismatch != nil) == c.want {
			t.Errorf("Snapshot%s and Restore%s: got %+v", c.snapshot, c.restore, pair)
		}
	}
}

func TestLocalFields(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "p.go", `package p
		type T[K any] struct {
			// above
			a, b int
			c    struct {
				d int // behind
			}
			*other.Embedded[K] // embedded
		}`, parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}

	fields := documentedFields("x/p", file)
	for i, want := range [][]string{{"x/p.T.a", "x/p.T.b"}, {"x/p..d"}, {"x/p.T.Embedded"}} {
		var got []string
		for _, f := range fields[file.Comments[i]] {
			got = append(got, f.Package+"."+f.Type+"."+f.Name)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", file.Comments[i].Text(), got, want)
		}
	}
}

func TestRedirections(t *testing.T) {
	const dir = "../../fuzz/twin/testdata/mixed" // it reads every source
	build := func(o Options) []byte {
		o.Cache = testcache.Builds()
		m, err := Build(t.Context(), dir, o)
		if err != nil {
			t.Fatal(err)
		}
		return m.Wasm
	}

	if bytes.Contains(build(Options{}), []byte(hookPackage)) {
		t.Error("the module for replicas has hooks")
	}

	wasm := build(Options{Twins: true})
	section := gostate.CustomSections(wasm)[metadata.TwinsSection]
	if twins := metadata.ParseTwins(section); twins.Hidden != nil {
		t.Errorf("this version of Go hides %v", twins.Hidden)
	}
	m, _ := splitCode(wasm)
	for _, r := range redirections() {
		hook, original := m.twinFunction(r.hook), m.twinFunction(r.original)
		isCalled := slices.ContainsFunc(m.bodies, func(body []byte) bool {
			return bytes.Contains(body,
				m.callBytes(hook))
		})
		if !isCalled || bytes.Contains(m.bodies[hook], m.callBytes(original)) {
			t.Errorf("%s is not in the place of %s", r.hook, r.function)
		}
	}

	renamed := redirections()[0]
	renamed.function = fullMatch("gone")
	if _, hidden := redirectBy(wasm, []redirection{renamed}); !slices.Equal(hidden, []string{sourceOrder}) {
		t.Errorf("without its function, the hidden sources are %v", hidden)
	}
}

func TestCallsHaveSignedIndexes(t *testing.T) {
	m := &linkedModule{imports: 2}
	for index, want := range map[int]string{63: "\x3f", 64: "\xc0\x00", 8191: "\xff\x3f", 8192: "\x80\xc0\x00"} {
		if got := m.callBytes(index - m.imports); !bytes.HasSuffix(got, []byte("\x10"+want)) {
			t.Errorf("the call of function %d is % x", index, got)
		}
	}
}
