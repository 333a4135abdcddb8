package goprogram

import (
	"maps"
	"testing"
	"testing/fstest"
)

func TestEmbeddedSources(t *testing.T) {
	from := fstest.MapFS{
		"a/a.go":      {Data: []byte("package a")},
		"a/a_test.go": {},
		"a/notes.txt": {},
		"a/b/b.go":    {Data: []byte("package b")},
		"c/c.go":      {},
	}
	want := map[string]string{"a/a.go": "package a", "a/b/b.go": "package b"}
	if got, err := EmbeddedSources(from, "a"); err != nil || !maps.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
	if _, err := EmbeddedSources(from, "missing"); err == nil {
		t.Error("a missing folder is no error")
	}
}
