package metadata

import "testing"

// storedSource is a section as the first modules with a Source hold it. It and its name must not change.
const (
	storedSourceName = "icp:private lockstep:go:source"
	storedSource     = `{"files":"` + storedFiles + `","compiled":"5d1c0a9e77b3f402"}`
	storedFiles      = "9f2b6c1de0a84f37b5c2d9e8a1706f4c3b8d5e2a9c7f10463e5b8a2d7c9f0e14"
)

func TestStoredSourceMatches(t *testing.T) {
	if SourceSection != storedSourceName {
		t.Errorf("the section is named %q", SourceSection)
	}

	built := Source{Files: storedFiles, Compiled: "0123456789abcdef"}
	for _, c := range []struct {
		name, module, section string
		source                Source
		want                  bool
	}{
		{name: "another toolchain", source: built, section: storedSource, want: true},
		{name: "written now", source: built, section: built.Encode(), want: true},
		{name: "a future field", source: built, section: `{"files":"` + storedFiles + `","new":1}`, want: true},
		{name: "other files", source: Source{Files: "0", Compiled: built.Compiled}, section: storedSource},
		{name: "no section, and the same packages", source: built, module: "\x000123456789abcdef\x00", want: true},
		{name: "no section, and other packages", source: built, module: "\x005d1c0a9e77b3f402\x00"},
		{name: "an invalid section", source: built, section: storedSource[:80]},
		{name: "neither is a Go package", module: "\x00asm"},
	} {
		if got := c.source.Matches([]byte(c.module), []byte(c.section)); got != c.want {
			t.Errorf("%s: got %t", c.name, got)
		}
	}
}
