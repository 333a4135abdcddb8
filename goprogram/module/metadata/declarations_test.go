package metadata

import (
	"reflect"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// storedDeclarations is a section as modules of release 0.7.0 hold it. It must not change.
const storedDeclarations = `package example.com/shop/users
package example.com/shop
drop os.Setenv
drop-in example.com/shop Cart.cache
drop-in example.com/shop/users User.token
drop-in example.com/shop/users Index.MarshalBinary
`

func TestStoredDeclarationsParse(t *testing.T) {
	wantPackages := []string{"example.com/shop/users", "example.com/shop"}
	wantDropped := []string{"os.Setenv"}
	wantDroppedIn := map[string][]string{
		"example.com/shop":       {"Cart.cache"},
		"example.com/shop/users": {"User.token", "Index.MarshalBinary"},
	}

	for name, section := range map[string]string{
		"stored":             storedDeclarations,
		"written now":        Declarations(wantPackages, wantDropped, wantDroppedIn),
		"with a future line": storedDeclarations + "keep-in example.com/shop Cart.items\n",
	} {
		packages, dropped := ParseDeclarations([]byte(section))
		if !reflect.DeepEqual(packages, wantPackages) || !reflect.DeepEqual(dropped, wantDropped) {
			t.Errorf("%s: the packages are %q, and all drop %q", name, packages, dropped)
		}
		if droppedIn := ParseDroppedIn([]byte(section)); !reflect.DeepEqual(droppedIn, wantDroppedIn) {
			t.Errorf("%s: single packages drop %q", name, droppedIn)
		}
	}
}

func TestStoredRenameLinesParse(t *testing.T) {
	const stored = "was Attempts Tries\nwas Count Tries\n"
	want := []Rename{{Former: "Attempts", Current: "Tries"}, {Former: "Count", Current: "Tries"}}
	if got := ParseRenames([]byte(storedDeclarations + stored)); !reflect.DeepEqual(got, want) {
		t.Errorf("the renames are %q", got)
	}
	if got := RenameLines(want); got != stored {
		t.Errorf("the lines are %q", got)
	}
}

func TestStoredAcceptLinesParse(t *testing.T) {
	const stored = "accept runtime error: (*Queue).Pop // my queue.go:7\n"
	want := []accept.Directive{{Finding: accept.In(accept.RuntimeError, "(*Queue).Pop"), Place: "my queue.go:7"}}
	const later = "accept a later check: Pop // q.go:8\n"
	if got := ParseAccepted([]byte(storedDeclarations + stored + later)); !reflect.DeepEqual(got, want) {
		t.Errorf("the directives are %v", got)
	}
	if got := AcceptLines(want); got != stored {
		t.Errorf("the lines are %q", got)
	}
}
