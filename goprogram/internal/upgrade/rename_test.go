package upgrade

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

// renameDiagnostics analyzes a program with these declarations, in which a single quote stands for a back quote.
func renameDiagnostics(t *testing.T, declarations string) (*Findings, string) {
	t.Helper()
	text := "package app\ntype T struct{}\nfunc New() *T { return nil }\n" + strings.ReplaceAll(declarations, "'", "`")
	f := newFixture(t, sample{"m", text})
	found := &CheckState(f.Source, f.program()).found
	return found, strings.Join(f.diagnostics, "\n")
}

func TestTagsOfRenamedFields(t *testing.T) {
	const invalid = "refusal: invalid tag of the field b"
	for fields, want := range map[string]string{
		`b int 'lockstep:"was=a"'`:                           "",
		`b int 'json:"was" lockstep:"was=a,was=c"'`:          "",
		`b int 'lockstep:"washed"'`:                          "",
		`b int 'lockstep:"-" note:"it was a"'`:               "",
		`b int 'lockstep:"was=a"'; a int`:                    "refusal: the tag says that the field b was a, but",
		`b int 'lockstep:"was=b"'`:                           "refusal: the tag says that the field b was b, but",
		`b int 'lockstep:"was=a"'; c int 'lockstep:"was=a"'`: "refusal: the tags say that both b and c were a",
		`b, c int 'lockstep:"was=a"'`:                        "refusal: the tags say that both b and c were a",
		`b int 'lockstep:"was="'`:                            invalid,
		`b int 'lockstep:"was:a"'`:                           invalid,
		`b int 'lockstep:"Was=a"'`:                           invalid,
		`b int 'lockstep:was=a'`:                             invalid,
		`b int 'lockstep:"was=job.a"'`:                       invalid,
		`b int 'lockstep:"-,was=a"'`:                         invalid,
	} {
		_, got := renameDiagnostics(t, "type job struct { "+fields+" }")
		if !strings.HasPrefix(got, want) || (want == "") != (got == "") {
			t.Errorf("%s: got %q, want %q", fields, got, want)
		}
	}
}

func TestRenameThatClientsSee(t *testing.T) {
	const get, put = "func (*T) Get() (map[string][]*job, error) { return nil, nil }", "func (*T) Put(job) {}"
	for _, c := range []struct{ name, field, code, want string }{
		{name: "result", field: `Tries int 'lockstep:"was=Attempts"'`, code: get,
			want: `what the clients of Get get, from "Attempts" to "Tries": add ` + "`json:\"Attempts\"` to keep the " +
				"old name, or `json:\"Tries\"` if you mean it, and upgrade with --accept broken-clients"},
		{name: "argument", field: `Tries int 'json:",omitempty" lockstep:"was=Attempts"'`, code: put,
			want: "what the clients of Put send"},
		{name: "case of a result", field: `ID int 'lockstep:"was=Id"'`, code: get, want: `from "Id" to "ID"`},
		{name: "hidden", field: `tries int 'lockstep:"was=Tries"'`, code: get, want: `cannot get "Tries" any more`},
		{name: "exposed", field: `Tries int 'lockstep:"was=tries"'`, code: get, want: "the clients of Get now get it"},

		{name: "case of an argument", field: `ID int 'lockstep:"was=Id"'`, code: put},
		{name: "named", field: `Tries int 'json:"attempts" lockstep:"was=Attempts"'`, code: get},
		{name: "left out", field: `Tries int 'json:"-" lockstep:"was=Attempts"'`, code: get},
		{name: "never exported", field: `tries int 'lockstep:"was=attempts"'`, code: get},
		{name: "only in the state", field: `Tries int 'lockstep:"was=Attempts"'`},
		{name: "embedded", field: `Meta 'lockstep:"was=Base"'`, code: get + "; type Meta struct{ N int }"},
		{name: "own marshaler", field: `Tries int 'lockstep:"was=Attempts"'`,
			code: get + "; func (job) MarshalJSON() ([]byte, error) { return nil, nil }"},
	} {
		_, got := renameDiagnostics(t, fmt.Sprintf("type job struct { %s }; %s", c.field, c.code))
		if !strings.Contains(got, c.want) || (c.want == "") != (got == "") {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestRenamesThatHooksUse(t *testing.T) {
	const job = `type job struct { Tries int 'lockstep:"was=Attempts"' }; func encode(any) []byte { return nil }; `
	for _, c := range []struct{ name, hook, want string }{
		{name: "a named field", want: "job.Tries", hook: `type index struct{}
			func (*index) MarshalBinary() ([]byte, error) { return pack(), nil }
			func pack() []byte { return []byte{byte(job{}.Tries)} }`},
		{name: "a value for an encoder", want: "job.Tries", hook: `type index struct{ rows map[int]*job }
			func (x *index) MarshalBinary() ([]byte, error) { return encode(struct{ R any; S []*job }{}), nil }`},
		{name: "a type argument", want: "job.Tries", hook: `type index[K, V any] struct{ rows []V }
			var _ index[int, job]
			func (x *index[K, V]) MarshalBinary() ([]byte, error) { return encode(x.rows), nil }`},
		{name: "a type argument of an outer type", want: "job.Tries", hook: `type index[V any] struct{ rows []V }
			type table[K, V any] struct{ all index[V] }
			var _ table[int, job]
			func (x *index[V]) MarshalBinary() ([]byte, error) { return encode(x.rows), nil }`},
		{name: "that of a function", want: "job.Tries", hook: `type index struct{}
			func pack[T any]() []byte { return encode(new(T)) }
			func (x *index) MarshalBinary() ([]byte, error) { return pack[job](), nil }`},
		{name: "another type for the struct", want: "job.Tries wire.Tries", hook: `type wire job; type index struct{}
			func (x *index) MarshalBinary() ([]byte, error) { return encode(wire{}), nil }`},

		{name: "a reference that the hook leaves out", hook: `type index struct { N int; owner *job 'lockstep:"-"' }
			func (x *index) MarshalBinary() ([]byte, error) { return encode(x), nil }`},
		{name: "an exported one", hook: `type index struct { Owner *job 'json:"-" lockstep:"-"' }
			func (x *index) MarshalBinary() ([]byte, error) { return encode(x), nil }`},
		{name: "another caller of its function", hook: `type index struct{}
			func pack[T any]() []byte { return encode(new(T)) }
			var _ = pack[job]()
			func (x *index) MarshalBinary() ([]byte, error) { return pack[int](), nil }`},
		{name: "a type argument that it leaves out", hook: `type index[K, V any] struct{ keys []K }
			var _ index[int, job]
			func (x *index[K, V]) MarshalBinary() ([]byte, error) { return encode(x.keys), nil }`},
	} {
		found, _ := renameDiagnostics(t, job+c.hook)
		if got := strings.Join(found.Config.HookRenames["index"], " "); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestRenamesThatLibrariesEncode(t *testing.T) {
	const gob = "package gob; func Encode(any) []byte { return nil }; func Register(any) {}"
	const library = `package lib; func Encode(any) []byte { return nil }
		type Tree[T any] struct{}; func (Tree[T]) Has(T) bool { return true }`
	const pack = "func pack(v any) []byte { return gob.Encode(v) };"
	const skipped = `type index struct { Current *job 'json:"-" lockstep:"-"' };`
	for _, c := range []struct {
		name, types, body string
		want              int
	}{
		{"gob ignores json tags", skipped, "return gob.Encode(x), nil", 1},
		{"so may a library", skipped, "return lib.Encode(x), nil", 1},
		{"a container is no encoder", skipped, "lib.Tree[*index]{}.Has(x); return nil, nil", 0},
		{"a registered type", "type index struct { Items []any };", "return gob.Encode(x), nil", 1},
		{"one behind a function", "type index struct { Item any };" + pack, "return pack(x.Item), nil", 1},
		{"one behind a function value", "type index struct { Item any };" + pack,
			"f := pack; return f(x.Item), nil", 1},
		{"one that the function does not get", "type index struct { N int };" + pack, "return pack(x.N), nil", 0},
		{"one that does not fit", "type index struct { Errors []error };", "return gob.Encode(x), nil", 0},
	} {
		source := strings.ReplaceAll(`package app
			import ("encoding/gob"; "example.com/lib")
			var _ = lib.Encode
			func init() { gob.Register(job{}) }
			func New() *index { return nil }
			type job struct { Tries int 'lockstep:"was=Attempts"' };`+c.types+`
			func (x *index) GobEncode() ([]byte, error) { `+c.body+" }", "'", "`")
		f := newFixture(t, sample{"encoding/gob", gob}, sample{"example.com/lib", library}, sample{"m", source})

		if got := CheckState(f.Source, f.program()).found.Config.HookRenames["index"]; len(got) != c.want {
			t.Errorf("%s: the hook's renames are %q", c.name, got)
		}
	}
}

func TestLabelsOfRenamedFields(t *testing.T) {
	found, _ := renameDiagnostics(t, `
		type box[T any] struct { inner struct { b T 'lockstep:"was=a"' } 'lockstep:"was=in"' }
		type alias = box[int]`)
	if want := []string{"box.inner", ".b"}; !reflect.DeepEqual(found.Config.Renamed, want) {
		t.Errorf("Renamed is %q, want %q", found.Config.Renamed, want)
	}
}
