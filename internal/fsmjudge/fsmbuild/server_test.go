package fsmbuild

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
	"github.com/lockstep-raft/lockstep/internal/gobuild"
)

// inspectApp inspects the package app of a module whose raft uses its own options and methods.
func inspectApp(t *testing.T, code string) *gobuild.Inspection {
	root := testfiles.Write(t, map[string]string{
		"go.mod": "module m\n\ngo 1.22\n",
		"raft/raft.go": ownRaft + `type Raft struct{}
type Future interface{ Error() error }
type ReadCloserWrapper interface{ WrappedReadCloser() io.ReadCloser }
func (*Raft) Barrier(int) Future { return nil }
func (*Raft) Restore(*Log, io.Reader, int) {}
func NewRaft(c *Config, r *Raft) { c.NoSnapshotRestoreOnStart = true; r.Barrier(0) }`,
		"raft/bench/a.go": `package bench; import "m/raft"; var _ = new(raft.Raft).Barrier(0)`,
		"app/app.go": `package app; import ("io"; "m/raft")` + code + `
type FSM struct{}
func (*FSM) Apply(*raft.Log) any { return nil }`,
	})
	in, err := gobuild.Inspect(t.Context(), root+"/app", gobuild.InspectOptions{Scratch: t.TempDir(), Discover: true})
	if err != nil {
		t.Fatal(err)
	}
	return in
}

func TestServerFacts(t *testing.T) {
	const (
		app     = `import "m/app";`
		raft    = `import "m/raft";`
		a, b    = `import "m/x/a";`, `import "m/x/b";`
		sets    = raft + `func f(c *raft.Config) { c.NoSnapshotRestoreOnStart = true };`
		machine = `type M int; func (M) Apply(*raft.Log) any`
		barrier = raft + `func g(r *raft.Raft) { r.Barrier(0) }`
	)
	type files = map[string]string
	in := inspectApp(t, snapshots("FSM"))

	for _, c := range []struct {
		name, want string
		files      files
	}{
		{"another file", "skips", files{"a/a": app, "a/b": sets}},
		{"a config package", "skips", files{"a/a": app + b, "b/b": sets}},
		{"an indirect import", "skips", files{"a/a": app, "b/b": a + sets}},
		{"a wrapper", "skips", files{"a/a": app + sets + machine}},
		{"a generic node", "skips", files{"a/a": app + b, "b/b": sets + `func g(m raft.FSM) { raft.NewRaft(m) }`}},
		{"a library's option", "skips", files{"a/a": app + `var _ = lib.Config{NoSnapshotRestoreOnStart: true}`}},
		{"an unrelated package", "", files{"a/a": app, "b/b": sets}},
		{"a second server", "", files{"a/a": app, "b/b": sets + machine, "c/c": a + b}},
		{"a nearer machine", "", files{"a/a": app, "b/b": raft + machine, "c/c": a + b + sets}},
		{"a library's machine", "", files{"a/a": app + b, "b/b": sets + `func g() { raft.NewRaft(lib.New()) }`}},
		{"false", "", files{"a/a": app + raft + `const no = false; var _ = raft.Config{NoSnapshotRestoreOnStart: no}`}},
		{"another field", "", files{"a/a": app + `type C struct{ NoSnapshotRestoreOnStart bool }
var _ = C{NoSnapshotRestoreOnStart: true}`}},
		{"text and tests", "", files{"a/a": app + "/*" + sets + "*/ var _ = `" + barrier + "`", "a/a_test": barrier}},
		{"a barrier", "barrier", files{"a/a": barrier}},
		{"an interface", "barrier", files{"a/a": raft + `func f(r interface{ Barrier(int) raft.Future }) {
r.Barrier(0) }`}},
		{"an embedded raft", "restore", files{"a/a": raft + `type Node struct{ lib.Base; *raft.Raft }`,
			"b/b": a + `import "absent/lib"; func f(n a.Node) { lib.Go(func() { n.Restore(nil, lib.R, 0) }) }`}},
		{"other methods", "", files{"a/a": app + `func f(m *app.FSM, g interface{ Barrier(int) error }) {
m.Restore(nil); g.Barrier(0); lib.Barrier(0) }`}},
	} {
		t.Run(c.name, func(t *testing.T) {
			texts := fstest.MapFS{}
			for name, text := range c.files {
				texts[name+".go"] = &fstest.MapFile{Data: []byte("package " + filepath.Dir(name) + ";" + text)}
			}
			dir := filepath.Join(in.Package.Module.Dir, "x")
			if err := errors.Join(os.RemoveAll(dir), os.CopyFS(dir, texts)); err != nil {
				t.Fatal(err)
			}

			var built Built
			built.findServerFacts(in)
			p := built.Program
			facts := map[string]bool{"skips": p.SkipsRestoreOnStart, "barrier": p.CallsBarrier,
				"restore": p.CallsRestore}
			for name, got := range facts {
				if got != (name == c.want) {
					t.Errorf("%s is %t", name, got)
				}
			}
		})
	}
}

func TestOwnStore(t *testing.T) {
	// The assertions in the two methods succeed, or are about other values.
	in := inspectApp(t, `
func write(w io.Writer) { e := encoder{to: w}; _ = (e.to).(*own) }
func read(r io.Reader) { switch any(r).(type) { case raft.ReadCloserWrapper: } }
type own struct{ raft.SnapshotSink }
type encoder struct{ to, other any }
func (e encoder) Persist(s raft.SnapshotSink) error { _ = s.(io.Closer); _ = e.other.(*own); write(s); return nil }
func (*FSM) Snapshot() (raft.FSMSnapshot, error) { return nil, nil }
func (*FSM) Restore(r io.ReadCloser) error {
	switch r := r.(type) {
	case nil:
	case raft.ReadCloserWrapper: inner, _ := r.WrappedReadCloser().(io.Reader); read(inner)
	}
	return nil
}`)
	var b Built
	b.findOwnStore(in)
	check(t, []string{b.Program.OwnSink, b.Program.OwnReader}, "[app.go:2 app.go:3]")
}
