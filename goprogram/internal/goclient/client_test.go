package goclient

import (
	"fmt"
	"go/token"
	"go/types"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/sourcetest"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

// A script of cmd/cluster compiles such a client, and calls a cluster with it.
func TestSignatures(t *testing.T) {
	code := sourcetest.Load(t, "m/app", `package app
		import ("context"; "m/config"; "m/app/internal/hidden"; s "m/session")
		type T struct{}
		type id string
		type ID = id
		type lease = Lease
		type Lease struct{ Next *Lease; Extra map[string]any }
		type Shape interface{ Area() int }
		type Drawing struct{ Shapes []Shape }
		type Page[E any] struct{ Items []E }
		func (T) Plain(ctx context.Context, _ int, _ int, tags ...string) {}
		func (T) Clash(c, ctx, err, any, result int) (_ int, _ string, _ error) { return }
		func (T) Imports(config config.Code) (s.User) { return 0 }
		func (T) Aliases(ID) (l lease, p Page[Lease]) { return }
		func (T) Private(id, ...id) (Page[id], hidden.Row) { panic(0) }
		type Money struct{ Cents int }
		func (Money) MarshalJSON() ([]byte, error)
		type Checked struct{ Cents int }
		func (*Checked) UnmarshalJSON([]byte) error
		type Bill struct{ Lines map[string]*Money }
		func (T) Pay(Money, Checked, any) Bill { panic(0) }
		func (T) Open() (any, Drawing) { panic(0) }`,
		map[string]string{"context": "package context; type Context interface{}",
			"m/config": "package config; type Code int", "m/session": "package session; type User int",
			"m/app/internal/hidden": "package hidden; type Row int"})

	var warnings []string
	p := Program{Name: "app", CanImport: func(path string) bool { return !strings.Contains(path, "internal") },
		Warn: func(_ token.Pos, format string, args ...any) {
			warnings = append(warnings, fmt.Sprintf(format, args...))
		}}
	for fn := range code.Root.Types.Scope().Lookup("T").Type().(*types.Named).Methods() {
		p.Methods = append(p.Methods, Method{Func: fn, IsQuery: fn.Name() == "Open", Doc: "Text.\n+build ignore\n"})
	}
	text, err := generate(p, library{importPath: "m/lib"}, "client", newDeclaredNames())
	if err != nil {
		t.Fatal(err)
	}

	for _, want := range []string{
		"\n\n// Text.\nfunc (c *Client) Plain(",
		`Plain(ctx context.Context, arg int, arg2 int, tags ...string) error {`,
		`return c.caller.Update(ctx, "Plain", []any{&arg, &arg2, &tags})`,
		`Clash(ctx context.Context, c2 int, ctx2 int, err2 int, any2 int, result int) (result2 int, result3 string`,
		`Imports(ctx context.Context, config config2.Code) (result session.User, err error)`,
		`config2 "m/config"`,
		`Aliases(ctx context.Context, arg app.ID) (l app.Lease, p app.Page[app.Lease], err error)`,
		`Private(ctx context.Context, arg json.RawMessage, arg2 json.RawMessage) (result json.RawMessage, result2 json.`,
		`Pay(ctx context.Context, arg json.RawMessage, arg2 app.Checked, arg3 any) (result json.RawMessage, err error)`,
		`Open(ctx context.Context) (result json.RawMessage, result2 json.RawMessage, err error)`,
		`err = c.caller.Query(ctx, "Open", []any{}, &result, &result2)`,
	} {
		if !strings.Contains(string(text), want) {
			t.Errorf("the client lacks %s", want)
		}
	}
	const hidden = "the client's Private has json.RawMessage in place of hidden.Row: " +
		"it may not import m/app/internal/hidden"
	if len(warnings) != 8 || !slices.Contains(warnings, hidden) || strings.Contains(string(text), "internal/hidden") {
		t.Errorf("got the warnings %q", warnings)
	}
}

func TestWrite(t *testing.T) {
	p := Program{Name: "app", Path: "m/app"}
	header, other := p.header(), Program{Path: "m/app.v2"}.header()
	for _, test := range []struct {
		name, dir string
		files     map[string]string
		want      string // in the client or the error
	}{
		{name: "a new directory", dir: "new/Lease-API", want: "\npackage leaseapi\n"},
		{name: "a keyword", dir: "go", want: "\npackage client\n"},
		{name: "an earlier client", files: map[string]string{"client.go": header + "\r\npackage old"}, want: "func New("},
		{name: "the user's client", files: map[string]string{"client.go": "package mine"}, want: "is not replaced"},
		{name: "another program's", files: map[string]string{"client.go": other}, want: "is not replaced"},
		{name: "the user's package", want: "\npackage api\n", files: map[string]string{
			"a_gen.go": "//go:build ignore\n\npackage main", "a_test.go": "package api_test", "b.go": "package api"}},
	} {
		files := map[string]string{"go.mod": "module m"}
		maps.Copy(files, test.files)
		dir := filepath.Join(testfiles.Write(t, files), test.dir)
		_, err := Write(p, dir)
		text, _ := os.ReadFile(filepath.Join(dir, "client.go"))
		if got := fmt.Sprint(err, string(text)); !strings.Contains(got, test.want) {
			t.Errorf("%s: got %.200q, want %q", test.name, got, test.want)
		}
		if err != nil && string(text) != test.files["client.go"] {
			t.Errorf("%s: the file was changed", test.name)
		}
	}
}

func runGo(t *testing.T, dir string, args ...string) {
	t.Helper()
	command := exec.CommandContext(t.Context(), "go", args...)
	command.Dir = dir
	if out, err := command.CombinedOutput(); err != nil {
		t.Errorf("go %s: %v: %s", args[0], err, out)
	}
}

// The client joins a package that declares the names of its imports and members, in a module of an old version of Go.
func TestNamesAvoidTheUsers(t *testing.T) {
	dir := testfiles.Write(t, map[string]string{"go.mod": "module m\ngo 1.16", "api/api.go": `package api
		var context, iter, json, lockstep, exactjson int
		func (*Client) caller() {}
		func (*Client) CloseClient() {}`,
		"api/api_test.go":  "package api\nvar _ = (*Client).CloseClient2",
		"config/config.go": "package config\nvar ErrX error"})

	code := sourcetest.Load(t, "m/app", "package app\ntype T struct{}\nfunc (T) Close() any", nil)
	hidden := Sentinel{Object: types.NewVar(0, types.NewPackage("m/config", "config"), "ErrX", nil), Label: "x"}
	p := Program{Name: "app", Path: "m/app", Warn: func(token.Pos, string, ...any) {}, Sentinels: []Sentinel{hidden},
		CanImport: func(string) bool { return true }}
	for fn := range code.Root.Types.Scope().Lookup("T").Type().(*types.Named).Methods() {
		p.Methods = append(p.Methods, Method{Func: fn, IsQuery: true})
	}
	if _, err := Write(p, filepath.Join(dir, "api")); err != nil {
		t.Fatal(err)
	}
	runGo(t, dir, "vet", "./api")
}

// A name that two packages share is left out: in another version of the program, it may be the other's.
func TestSentinelTable(t *testing.T) {
	sentinel := func(path, label string, exactNames ...string) Sentinel {
		return Sentinel{Object: types.NewVar(0, types.NewPackage(path, "errs"), "ErrX", nil), Label: label,
			ExactNames: exactNames}
	}
	p := Program{CanImport: func(string) bool { return true }, Sentinels: []Sentinel{
		sentinel("m/a/errs", "errs.ErrX", "m/a/errs#ErrX"), sentinel("m/b/errs", "m/b/errs.ErrX", "m/b/errs#ErrX")}}
	text, err := generate(p, library{importPath: "m/lib"}, "client", newDeclaredNames())

	const want = `{ "m/a/errs#ErrX": errs.ErrX, "m/b/errs#ErrX": errs2.ErrX, "m/b/errs.ErrX": errs2.ErrX, },`
	if !strings.Contains(strings.Join(strings.Fields(string(text)), " "), want) {
		t.Errorf("got %v, or a table other than %s", err, want)
	}
}

func TestWatchMethods(t *testing.T) {
	code := sourcetest.Load(t, "m/app", `package app
		type T struct{}
		func (T) One(iter string, answers ...int) (string, error) { panic(0) }
		func (T) Pair() (name string, Name, 数 int) { return }
		func (T) Check() error { return nil }
		func (T) WatchPair() {}`, nil)
	p := Program{Name: "app", Path: "m/app"}
	for fn := range code.Root.Types.Scope().Lookup("T").Type().(*types.Named).Methods() {
		p.Methods = append(p.Methods, Method{Func: fn, IsQuery: fn.Name() != "WatchPair"})
	}

	// The user has written one watch by hand.
	dir := testfiles.Write(t, map[string]string{"go.mod": "module m\ngo 1.23", "api/api.go": `package api
		import ("context"; "iter")
		func (*Client) WatchCheck() {}
		var c *Client
		var _ func(context.Context) error = c.WatchPair
		var _ func(context.Context, string, ...int) iter.Seq2[string, error] = c.WatchOne
		var _ func(context.Context) iter.Seq2[struct{ Name string; Name2, Result int }, error] = c.WatchPair2
		var _ func(context.Context) iter.Seq2[struct{}, error] = c.WatchCheck2`})
	if _, err := Write(p, filepath.Join(dir, "api")); err != nil {
		t.Fatal(err)
	}
	runGo(t, dir, "vet", "./api")
}
