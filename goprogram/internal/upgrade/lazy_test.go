package upgrade

import (
	"slices"
	"strings"
	"testing"
)

func TestLazyVariables(t *testing.T) {
	const (
		reads   = "; func (*T) Get() int { return len(v()) }"
		byOnce  = "var once sync.Once; var v map[int]int; func fill() { v = map[int]int{} }\n"
		assumes = "assumes that example.com/names.Pick returns the same"
	)
	value := func(result string) string { return "var v = sync.OnceValue(func() []byte { return " + result + " })" }

	for _, tc := range []struct {
		name, imports, code string
		isLazy              bool
		warning             string
	}{
		{name: "constant", code: value("nil") + reads, isLazy: true},
		{name: "key from a seed", imports: "crypto/ed25519", code: value("ed25519.NewKeyFromSeed(nil)") + reads, isLazy: true},
		{name: "new key", imports: "crypto/ed25519", code: value("ed25519.GenerateKey(nil)") + reads},
		{name: "new key behind an interface", imports: "crypto/ed25519", code: value("maker(random{}).make()") + reads + `
			type maker interface{ make() []byte }; type random struct{}
			func (random) make() []byte { return ed25519.GenerateKey(nil) }`},
		{name: "library's function as it is", imports: "time", code: "var v = sync.OnceValue(time.Now)" + reads},
		{name: "clock in another variable", imports: "time", code: value("start") + reads + "; var start = time.Now()"},
		{name: "unknown library", imports: "example.com/names", code: value("names.Pick()") + reads, isLazy: true,
			warning: assumes},
		{name: "result that is written", code: value("nil") + "; func (*T) Set() { set(v()) }; func set(b []byte) { b[0]++ }"},
		{name: "result in the state", code: value("nil") + "; func (t *T) Keep() { t.kept = v() }"},
		{name: "function that is passed on", code: value("nil") + "; func (t *T) Keep() { t.get = v }"},
		{name: "filled once", code: byOnce + "func (*T) Get() int { once.Do(fill); return v[0] }", isLazy: true},
		{name: "filled by an unknown library", imports: "example.com/names", isLazy: true, warning: "names.Fill",
			code: "var once sync.Once; var v []int; func (*T) Get() int { once.Do(func() { names.Fill(&v) }); return v[0] }"},
		{name: "filled once and written", code: byOnce + "func (*T) Set() { once.Do(fill); m := v; m[0]++ }",
			warning: "the package variable v may change here"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			header := `package app; import "sync"; `
			if tc.imports != "" {
				header += `import "` + tc.imports + `"; `
			}
			f := newFixture(t,
				sample{"sync", `package sync; type Once struct{ done bool }; func (*Once) Do(func())
					func OnceValue[T any](f func() T) func() T { return f }`},
				sample{"time", "package time; func Now() []byte"},
				sample{"crypto/ed25519", "package ed25519; func GenerateKey(any) []byte; func NewKeyFromSeed([]byte) []byte"},
				sample{"example.com/names", "package names; func Pick() []byte; func Fill(any)"},
				sample{"m", header + "type T struct{ kept []byte; get func() []byte `lockstep:\"-\"` }\n" +
					"func New() *T { return nil }\n" + tc.code})
			f.All[3].Imports = []string{"crypto/ed25519"}

			found, err := CheckState(f.Source, f.program()).Finish()
			if err != nil || f.Effects.Failure != nil {
				t.Fatal(err, f.Effects.Failure)
			}
			i := slices.IndexFunc(found.Variables, func(v Variable) bool { return v.Var.Name() == "v" })
			if got := found.Variables[i].Ignored; got != tc.isLazy {
				t.Errorf("an upgrade resets v: %t, want %t", got, tc.isLazy)
			}
			if got := strings.Join(f.diagnostics, "\n"); !strings.Contains(got, tc.warning) || tc.warning == "" && got != "" {
				t.Errorf("got the warnings %q, want %q", got, tc.warning)
			}
		})
	}
}
