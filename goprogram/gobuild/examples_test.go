package gobuild

import (
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

func TestExamplesOfParsedTypes(t *testing.T) {
	const methods = ` struct{ n int }
		func (Library) MarshalText() ([]byte, error) { return nil, nil }
		func (*Library) UnmarshalText([]byte) error { return nil }`
	dir := testfiles.Write(t, map[string]string{
		"go.mod": "module m\ngo 1.24\nrequire (\nx.org/uuid v1.0.0\nx.org/decimal v1.0.0\nx.org/odd v1.0.0\n)\n",
		"vendor/modules.txt": "# x.org/decimal v1.0.0\n## explicit\nx.org/decimal\n# x.org/odd v1.0.0\n## explicit\n" +
			"x.org/odd\n# x.org/uuid v1.0.0\n## explicit\nx.org/uuid\n",
		"vendor/x.org/uuid/a.go":    "package uuid\ntype Library" + methods,
		"vendor/x.org/decimal/a.go": "package decimal\ntype Library" + methods,
		"vendor/x.org/odd/a.go":     "package odd\ntype Library" + methods,
		"a.go": `package a
			import ("x.org/decimal"; "x.org/odd"; "x.org/uuid")
			type ID struct{ id uuid.Library }
			func (ID) MarshalText() ([]byte, error) { return nil, nil }
			func (i *ID) UnmarshalText(b []byte) error { return i.id.UnmarshalText(b) }
			type Role string
			func (Role) MarshalText() ([]byte, error) { return nil, nil }
			func (r *Role) UnmarshalText(b []byte) error { _ = string(b) == "a \"b\"\n" || string(b) == "c"; return nil }
			type Name string
			type T struct{}
			func New() *T { return nil }
			func (*T) Do(uuid.Library, ID, struct{ decimal.Library }, odd.Library, Role, Name) {}`})
	s, err := load(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	_, did, err := s.analyze()
	if err != nil {
		t.Fatal(err)
	}
	d, err := candid.Parse(did)
	if err != nil {
		t.Fatal(err)
	}
	const uuid = "00000000-0000-4000-8000-000000000001"
	for i, want := range []struct{ example, not string }{{uuid, "key0"}, {uuid, "key0"}, {"2.25", "key0"},
		{"192.0.2.1", ""}, {"a \"b\"\n", "key0"}} {
		got := d.Methods["do"].Args[i].GoExamples()
		if !slices.Contains(got, want.example) || slices.Contains(got, want.not) {
			t.Errorf("argument %d has the examples %q, want %+q", i+1, got, want)
		}
	}
	if got := d.Methods["do"].Args[5].GoExamples(); got != nil {
		t.Errorf("a plain string has the examples %q", got)
	}
}
