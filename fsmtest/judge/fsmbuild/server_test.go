package fsmbuild

import (
	"errors"
	"go/types"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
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
func GetConfiguration(*Config, FSM) {}
func RecoverCluster(*Config, FSM) {}
func NewRaft(c *Config, m FSM) (r *Raft, err error) { c.NoSnapshotRestoreOnStart = true; r.Barrier(0); return }`,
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

		skip    = `c.NoSnapshotRestoreOnStart = true;`
		restore = `.Restore(nil, nil, 0);`
		// two begins a package that has the machines own and other.
		two = app + raft + machine + `; var own, other = new(app.FSM), M(0);`
		// node is a package that services share.
		node = raft + `type Node struct{ R *raft.Raft }
func Config() *raft.Config { return &raft.Config{} }
func Start(c *raft.Config, m raft.FSM) (*raft.Raft, error) { return raft.NewRaft(c, m) }
func New(m raft.FSM) *Node { return &Node{Must(Start(Config(), m))} }
func Must[T any](v T, err error) T { return v }
type Metered struct{ raft.FSM }
func Wrap(m raft.FSM) *Metered { return &Metered{m} };`
		loads  = `func (n *Node) Load() { n.R` + restore + `};`
		getter = `type S struct{ c *raft.Config }; var s S; func (s S) Config() *raft.Config { return s.c }
func (s S) Copy() *raft.Config { c := *s.c; return &c }`
		// hidden keeps a Raft where the analysis cannot follow it.
		hidden = `var all map[int]*raft.Raft; func g() { all[0]` + restore + `};`
	)
	type files = map[string]string
	in := inspectApp(t, snapshots("FSM")+`func Start(c *raft.Config) (*raft.Raft, error) {
return raft.NewRaft(c, &FSM{}) }; func (f *FSM) Get() any { return f }`)

	// main returns a program that starts both machines, and then runs some code.
	main := func(code string, declarations ...string) files {
		return files{"b/b": node, "a/a": b + two + `func main(fast bool) { c := b.Config()
mine, _ := b.Start(b.Config(), own); theirs, _ := b.Start(b.Config(), other);` + code + `};` +
			strings.Join(declarations, ";")}
	}

	// tuned returns a program that calls g before it starts the machine.
	tuned := func(g string) files { return main(`g(c, fast); app.Start(c)`, `func g(c *raft.Config, fast bool)`+g) }

	// wrapped returns a program that skips Restore for a type W, whose Apply runs some code with the entry l.
	wrapped := func(apply string, declarations ...string) files {
		return main(skip+`b.Start(c, &W{})`, append(declarations, `type W struct{ m any; n int; queue chan []byte }
func (w *W) Apply(l *raft.Log) any {`+apply+`; return nil }`)...)
	}

	// distant returns a server that reaches the machine only through another package, and declares a type W.
	distant := func(start, w string) files {
		return files{"b/b": app + `func Open() any { return new(app.FSM) }`,
			"a/a": b + raft + `func f(c *raft.Config) {` + skip + start + `};` + w}
	}
	const forwards = `type W struct{ m any }; func (w W) Apply(l *raft.Log) any { return w.m.(raft.FSM).Apply(l) }`

	// services returns two services, each of which runs some code with its own node n.
	services := func(own, other string) files {
		return files{"b/b": node + loads, "a/a": b + raft + `func f() { n := b.New(M(0));` + other + `};` + machine,
			"c/c": app + b + `func f() { n := b.New(new(app.FSM));` + own + `}`}
	}

	imports := in.Source.Importer
	in.Source.Importer = importer(func(path string) (*types.Package, error) {
		if path == "panics" {
			panic(path)
		}
		return imports.Import(path)
	})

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
		{"an unrelated package", "skips elsewhere", files{"a/a": app, "b/b": sets}},
		{"a second server", "skips for another", files{"a/a": app, "b/b": sets + machine, "c/c": a + b}},
		{"a nearer machine", "skips for another", files{"a/a": app, "b/b": raft + machine, "c/c": a + b + sets}},
		{"a library's machine", "skips for another", files{"a/a": app + b, "b/b": sets + `func g() { raft.NewRaft(lib.New()) }`}},
		{"false", "", files{"a/a": app + raft + `const no = false; var _ = raft.Config{NoSnapshotRestoreOnStart: no}`}},
		{"another field", "", files{"a/a": app + `type C struct{ NoSnapshotRestoreOnStart bool }
var _ = C{NoSnapshotRestoreOnStart: true}`}},
		{"text and tests", "", files{"a/a": app + "/*" + sets + "*/ var _ = `" + barrier + "`", "a/a_test": barrier}},
		{"a barrier", "barrier", files{"a/a": app + barrier}},
		{"an unrelated barrier", "barrier elsewhere", files{"a/a": barrier}},
		{"an interface", "barrier", files{"a/a": app + raft + `func f(r interface{ Barrier(int) raft.Future }) {
r.Barrier(0) }`}},
		{"an embedded raft", "restore", files{"a/a": app + raft + `type Node struct{ lib.Base; *raft.Raft }`,
			"b/b": a + `import "absent/lib"; func f(n a.Node) { lib.Go(func() { n.Restore(nil, lib.R, 0) }) }`}},
		{"other methods", "", files{"a/a": app + `func f(m *app.FSM, g interface{ Barrier(int) error }) {
m.Restore(nil); g.Barrier(0); lib.Barrier(0) }`}},

		{"its config", "skips", main(skip + `b.Start(c, own)`)},
		{"the other's config", "skips for another", main(skip + `b.Start(c, other)`)},
		{"a shared config", "skips", main(skip + `b.Start(c, other); app.Start(c)`)},
		{"no machine", "skips for another", main(skip + `raft.NewRaft(c, nil)`)},
		{"a tool", "skips for another", main(skip + `raft.GetConfiguration(c, own)`)},
		{"a tool's copy", "skips for another", main(`app.Start(c); g(c)`,
			`func g(p *raft.Config) { c := *p;`+skip+`raft.RecoverCluster(&c, own) }`)},
		{"a tool that changes the original", "skips", main(`g(c); app.Start(c)`,
			`func g(c *raft.Config) {`+skip+`raft.RecoverCluster(c, own) }`)},
		{"a tool and a library", "skips", main(skip + `raft.RecoverCluster(c, own); lib.Start(c)`)},
		{"a tool's helper", "skips for another", files{"a/a": app + raft + b + `func f() {
raft.GetConfiguration(b.C(), nil) }`, "b/b": raft + `func C() (c *raft.Config) {` + skip + `return }`}},
		{"a helper beside a machine", "skips", files{"a/a": app + b + `func f() { app.Start(b.C()) }`,
			"b/b": raft + `func C() *raft.Config { return &raft.Config{NoSnapshotRestoreOnStart: true} };` + machine}},
		{"wrapped", "skips", main(skip + `b.Start(c, b.Wrap(own)); b.Wrap(other)`)},
		{"the other, wrapped", "skips for another", main(skip + `b.Start(c, b.Wrap(other)); b.Wrap(own)`)},
		{"embedded", "skips", main(skip+`b.Start(c, W{})`, `type W struct{ *app.FSM }`)},
		{"wrapped in an any", "skips", main(skip+`b.Start(c, W{own})`, `type W struct{ m any }
func (w W) Apply(l *raft.Log) any { return w.m.(raft.FSM).Apply(l) }`)},
		{"an adapter of a variable", "skips", main(skip+`b.Start(c, W{})`, `type W struct{}
func (W) Apply(l *raft.Log) any { return own.Apply(l) }`)},
		{"another machine with an any", "skips for another", main(skip+`b.Start(c, W{})`, `type W struct{ m any }
func (w W) Apply(l *raft.Log) any { return w.apply(l) }; func (w W) apply(*raft.Log) any`)},
		{"a helper", "skips if wrapped", wrapped(`w.apply(l)`, `func (w *W) apply(l *raft.Log) { own.Apply(l) }`)},
		{"two helpers", "skips if wrapped", wrapped(`g(w.m, l.Data)`, `func g(m any, data []byte) { h(m, data) }
func h(m any, data []byte) { m.(raft.FSM).Apply(&raft.Log{Data: data}) }`)},
		{"a generic helper", "skips if wrapped", wrapped(`g(l.Data)`, `func g[T any](T) { own.Snapshot() }`)},
		{"a queue of data", "skips if wrapped", wrapped(`w.queue <- l.Data`)},
		{"a stored entry", "skips if wrapped", wrapped(`last = l`, `var last *raft.Log`)},
		{"an entry in an any", "skips if wrapped", wrapped(`w.m = l`)},
		{"a library's queue", "skips if wrapped", wrapped(`lib.Push(l)`)},
		{"a callback", "skips if wrapped", wrapped(`g(l.Data)`, `var g = func([]byte) { own.Snapshot() }`)},
		{"a hidden callback", "skips if wrapped", wrapped(`g[0](l.Data)`, `var g map[int]func([]byte)`)},
		{"an adapter behind an interface", "skips if wrapped", wrapped(`w.m.(I).run()`,
			`type I interface{ run() }; type A struct{}; func (A) run() { own.Snapshot() }`)},
		{"only Restore", "skips if wrapped", wrapped(``, `func (w *W) Restore() { w.m.(raft.FSM).Restore(nil) }`)},
		{"a second machine", "skips if wrapped", main(skip+`b.Start(c, W{other})`, `type W struct{ raft.FSM }
func (w W) Restore() { own.Restore(nil) }`)},
		{"a distant wrapper", "skips if wrapped", distant(`raft.NewRaft(c, W{b.Open()})`, forwards)},
		{"a distant wrapper for a library", "skips if wrapped", distant(`lib.Start(c)`, forwards)},
		{"a distant machine for a library", "skips for another", distant(`lib.Start(c)`, machine)},
		{"a machine with helpers", "skips for another", wrapped(`e := l; w.apply(e)`,
			`func (w *W) apply(l *raft.Log) { if l != nil { w.n += len(l.Data); w.apply(nil) } }`)},
		{"a machine with a closure", "skips for another", wrapped(`g := func([]byte) { w.n++ }; g(l.Data)`)},
		{"a machine with a signal", "skips for another", wrapped(`done <- struct{}{}`, `var done chan struct{}`)},
		{"a machine with a store", "skips for another", wrapped(`w.m.(I).put(l.Data); lib.Put(l.Data)`,
			`type I interface{ put([]byte) }; type A struct{}; func (A) put([]byte) {}`)},
		{"a store with a method of the same name", "skips for another", wrapped(`w.m.(I).Get()`,
			`type I interface{ Get() any; put([]byte) }`)},
		{"a store that embeds the machine", "skips if wrapped", wrapped(`w.m.(I).Get()`,
			`type I interface{ Get() any; put([]byte) }; type A struct{ *app.FSM }; func (A) put([]byte) {}`)},
		{"a wrapper's backup", "restore for another", main(`r, _ := b.Start(c, W{}); r`+restore, `type W struct{}
func (w W) Apply(l *raft.Log) any { return g(l) }; func g(l *raft.Log) any { return own.Apply(l) }`)},
		{"a getter", "skips", main(`c = s.Config();`+skip+`raft.RecoverCluster(c, own); app.Start(s.c)`, getter)},
		{"a getter, twice", "skips",
			main(`c = s.Config();`+skip+`raft.RecoverCluster(c, own); app.Start(s.Config())`, getter)},
		{"a getter's copy", "skips for another",
			main(`c = s.Copy();`+skip+`raft.RecoverCluster(c, own); app.Start(s.c)`, getter)},

		{"a variable", "skips at times", main(`c.NoSnapshotRestoreOnStart = fast; app.Start(c)`)},
		{"a flag", "skips at times", main(`flag.BoolVar(&c.NoSnapshotRestoreOnStart); app.Start(c)`)},
		{"an imported constant", "skips", files{"b/b": `const Yes = true`,
			"a/a": app + raft + b + `var _ = raft.Config{NoSnapshotRestoreOnStart: b.Yes}`}},
		{"a branch", "skips at times", main(`if fast {` + skip + `}; app.Start(c)`)},
		{"a branch with the start", "skips", main(`switch { case fast:` + skip + `app.Start(c) }`)},
		{"a helper in a branch", "skips at times", main(`if fast { g(c) }; app.Start(c)`,
			`func g(c *raft.Config) {`+skip+`}`)},
		{"an early return", "skips at times", main(`app.Start(g(c, fast))`,
			`func g(c *raft.Config, fast bool) *raft.Config { if !fast { return c };`+skip+`return c }`)},
		{"a bare return", "skips at times", tuned(`{ if !fast { return };` + skip + `}`)},
		{"a return of nil", "skips at times", tuned(`error { if !fast { return nil };` + skip + `return nil }`)},
		{"a return of an error", "skips", tuned(`(err error) { if err != nil { return };` + skip + `return }`)},
		{"a return without a config", "skips", tuned(`{ if c == nil { return };` + skip + `}`)},
		{"a closure's return", "skips", tuned(`{ lib.Go(func() { return });` + skip + `}`)},
		{"a return without a start", "skips", main(`if fast { g(c) }`,
			`func g(c *raft.Config) { if lib.Done { return };`+skip+`app.Start(c) }`)},
		{"a branch that logs", "skips at times", main(`if fast {` + skip + `log.Print(c) }; app.Start(c)`)},
		{"a branch before a library", "skips at times", main(`if fast {` + skip + `log.Print(c) }; lib.Start(c)`)},
		{"a log after the branch", "skips", main(`if fast {` + skip + `app.Start(c) }; log.Print(c)`)},
		{"both arms", "skips", tuned(`{ if fast {` + skip + `} else {` + skip + `} }`)},
		{"two of three", "skips at times", tuned(`{ if fast {} else if lib.X {` + skip + `} else {` + skip + `} }`)},
		{"all cases", "skips", tuned(`{ switch { case fast:` + skip + `default:` + skip + `} }`)},
		{"no default", "skips at times", tuned(`{ switch { case fast:` + skip + `case lib.X:` + skip + `} }`)},
		{"cleared by the constructor", "skips", main(`c = g();`+skip+`app.Start(c)`,
			`func g() *raft.Config { c := b.Config(); c.NoSnapshotRestoreOnStart = false; return c }`)},
		{"cleared", "skips at times", main(skip + `if !fast { c.NoSnapshotRestoreOnStart = false }; app.Start(c)`)},
		{"cleared before", "skips", main(`c.NoSnapshotRestoreOnStart = false;` + skip + `app.Start(c)`)},

		{"its backup", "restore", main(`theirs` + restore + `mine` + restore)},
		{"the other's backup", "restore for another", main(`theirs` + restore)},
		{"a method value", "restore", main(`lib.Handle(mine.Restore)`)},
		{"its field", "restore", main(`s := S{r: mine}; s.r`+restore, `type S struct{ r *raft.Raft }`)},
		{"the other's field", "restore for another", main(`s := S{theirs}; s`+restore, `type S struct{ *raft.Raft }`)},
		{"the other's interface", "barrier for another", main(`g(theirs)`,
			`func g(r interface{ Barrier(int) raft.Future }) { r.Barrier(0) }`)},
		{"its shared node", "restore", main(`b.New(other); b.New(own).R` + restore)},
		{"the other's shared node", "restore for another", files{"b/b": node,
			"a/a": b + raft + `func f() { b.New(M(0)).R` + restore + `};` + machine,
			"c/c": app + a + b + `var _ = b.New(new(app.FSM))`}},
		{"a method that only the other calls", "restore for another", services(``, `n.Load()`)},
		{"a method that both call", "restore", services(`n.Load()`, `n.Load()`)},
		{"a method behind an interface", "restore", services(`interface{ Load() }(n).Load()`, `n.Load()`)},
		{"a method for a library", "restore", services(`lib.Serve(n)`, ``)},
		{"a hidden Raft beside a wrapper", "restore", files{"a/a": app + b,
			"b/b": node + hidden + `func (Metered) Apply(*raft.Log) any`}},
		{"a hidden Raft beside a machine", "restore for another", files{"a/a": app + b,
			"b/b": raft + hidden + `func New() raft.FSM;` + machine}},
		{"a helper for both", "restore", files{"b/b": raft + machine,
			"a/a": app + raft + `func R() *raft.Raft { r, _ := app.Start(nil); return r }`,
			"d/d": raft + `func Load(r *raft.Raft) { r` + restore + `}`,
			"c/c": a + b + raft + `import "m/x/d"
func f() { r, _ := raft.NewRaft(nil, b.M(0)); d.Load(r); d.Load(a.R()) }`}},
		{"a panic about the option", "barrier", files{"a/a": app + barrier, "b/b": `import "panics";` + sets}},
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
			doubts := map[fsmprogram.Doubt]string{fsmprogram.Elsewhere: " elsewhere",
				fsmprogram.OtherMachine: " for another", fsmprogram.NotConstant: " at times",
				fsmprogram.MaybeWrapped: " if wrapped"}
			got := ""
			for name, line := range map[string]fsmprogram.ServerLine{"skips": p.SkipsRestoreOnStart,
				"barrier": p.CallsBarrier, "restore": p.CallsRestore} {
				if line.At != "" {
					got += name + doubts[line.Doubt]
				}
			}
			if got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
			if c.name == "another file" {
				check(t, p.SkipsRestoreOnStart.At, "x/a/b.go:1")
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
