package raftfsm

import (
	"go/parser"
	"strings"
	"testing"
)

func TestOutline(t *testing.T) {
	const (
		onDisk = `type T struct{ db *bbolt.DB; seen map[int]int; unused *int; log *log.Logger }
			func (t *T) Apply(*raft.Log) any { t.db.Update(); t.seen[0]++; _ = t.log; return nil }
			`
		whole = "{ return &T{nil, nil, nil, nil} }\n"
	)
	for _, c := range []struct {
		name, code string
		want       []string // parts of the outline, in order
	}{
		{"error and Close", onDisk + `func Open(dir string, l *log.Logger) (*T, error) { return &T{nil, nil, nil, l}, nil }
			func (*T) Close() error { return nil }`,
			[]string{`machine, err := Open(t.TempDir(), log.New(io.Discard, "", 0))`, "t.Fatal(err)",
				"t.Cleanup(func() { machine.Close() })", "return machine\n"}},
		{"file", onDisk + "func New(id, where string) *T { os.ReadFile(where); return &T{nil, nil, nil, nil} }",
			[]string{`New("node1", filepath.Join(t.TempDir(), "data"))`}},
		{"directory", onDisk + `func New(path string) *T { os.ReadFile(path + "/db"); return &T{nil, nil, nil, nil} }`,
			[]string{"New(t.TempDir())"}},
		{"database", onDisk + "func New(*bbolt.DB) *T " + whole,
			[]string{`db, err := bbolt.Open(filepath.Join(t.TempDir(), "data"), nil)`, "db.Close()", "New(db)"}},
		{"configuration", onDisk + `type Config struct{ Dir string; Hook func() }
			func New(c *Config) *T { _ = c.Dir; return &T{nil, nil, nil, nil} }`, []string{"New(&Config{Dir: t.TempDir()})"}},
		{"defaults", onDisk + `type Config struct{ Dir string }; func DefaultConfig() Config { return Config{Dir: "/var"} }
			func New(c Config) *T { _ = c.Dir; return &T{nil, nil, nil, nil} }`,
			[]string{"config := DefaultConfig()", "config.Dir = t.TempDir()", "New(config)"}},
		{"field that is set later", onDisk + "func New() T { return T{seen: nil, log: nil} }",
			[]string{"machine := New()", "machine.db = db\n", "return &machine\n"}},
		{"conversion", `type S struct{ db *bbolt.DB }; type T S; func New() *S { return &S{nil} }; var machine int
			func (t *T) Apply(*raft.Log) any { t.db.Update(); return nil }`, []string{"return (*T)(machine2)"}},
		{"server", onDisk + "func New() *T { raft.NewRaft(); return nil }",
			[]string{"as New does, but start no Raft", `&T{db: db, seen: map[int]int{}, log: log.New(io.Discard, "", 0)}`}},
		{"only the constructor has files", "type T struct{}; func New(dir string) *T { os.ReadFile(dir); return nil }",
			[]string{"New calls os.ReadFile", "func lockstepFSM() *T", "New(t.TempDir())"}},
		{"no stand-in", onDisk + "type store interface{ put() }; type fake struct{}; func (fake) put() {}\n" +
			"func New(store) *T " + whole, []string{"fill in the gaps", "New(/* store */)"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := sourceOf(t, c.code)
			_, refusal := s.Find()
			rest := refusal.String()
			for _, part := range c.want {
				var found bool
				if _, rest, found = strings.Cut(rest, part); !found {
					t.Fatalf("want %s in:\n%s", part, refusal)
				}
			}

			// The outline compiles unless it says that it has gaps.
			how, code, _ := strings.Cut(refusal.Advice, ":\n\n")
			file, err := parser.ParseFile(s.Fset, "a_test.go", code, 0)
			if err == nil {
				err = s.AddToRoot(file)
			}
			if (err != nil) != strings.Contains(how, "gaps") {
				t.Errorf("got the error %v for:\n%s", err, refusal)
			}
		})
	}
}
