package gobuild

import (
	"maps"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

// storedFilesHash is the hash that stored modules of the program below have. It must not change.
const storedFilesHash = "a7ba2a8e2cd7614902f63788e11cd84f18f2837b2bc216d41221283ff8305e67"

func TestStoredHashOfFiles(t *testing.T) {
	program := maps.Clone(usesLibrary)
	program["app/name.go"] = "package a\nimport _ \"embed\"\n//go:embed name.txt\nvar name string\n"
	program["app/name.txt"] = "first"

	for _, c := range []struct {
		name, file, text, flags string
		isSame                  bool
	}{
		{name: "no change", isSame: true},
		{name: "a test", file: "app/a_test.go", text: "package a", isSame: true},
		{name: "an unused module", file: "app/go.mod", text: "replace example.com/x => ../x\n", isSame: true},
		{name: "a directive", file: "app/a.go", text: "//lockstep:drop T.m\n"},
		{name: "a dependency", file: "lib/lib.go", text: "const C = 1\n"},
		{name: "an embedded file", file: "app/name.txt", text: "!"},
		{name: "a variable of the linker", flags: "-ldflags=-X=app.name=second"},
	} {
		files := maps.Clone(program)
		if c.file != "" {
			files[c.file] += c.text
		}
		s, err := loadWith(t, testfiles.Write(t, files)+"/app", strings.Fields(c.flags)...)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := hashFiles(s.All, s.settings); err != nil || (got == storedFilesHash) != c.isSame {
			t.Errorf("%s: got %s, %v", c.name, got, err)
		}
	}
}
