package fsmbuild

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"
)

const writingTests = `package main
import ("os"; "testing"; "example.com/fork")
func must(err error) { if err != nil { panic(err) } }
func applyFile(name string) {
	root, err := os.OpenRoot("."); must(err)
	data, err := root.ReadFile(name); must(err)
	new(fsm).Apply(&raft.Log{Data: data})
}
func TestMain(m *testing.M) {
	if os.WriteFile("setup", []byte("1"), 0600) == nil { m.Run() }
}
func TestNeedsSetup(*testing.T) { applyFile("setup") }
func TestOverwrites(*testing.T) { must(os.WriteFile("testdata/a", []byte("22"), 0600)); applyFile("testdata/a") }
func TestReads(*testing.T) { applyFile("testdata/a") }
`

func TestWritingTestsAreRecordedAndKept(t *testing.T) {
	t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -mod=vendor -tags=own")
	files := maps.Clone(vendored)
	files["lockstep_glue0_test.go"] = writingTests
	files["testdata/a"] = "333"
	b, root := buildIn(t, files, ".")
	check(t, b.Warnings, "the machine runs without a part of the tests' setup")

	const want = "[TestNeedsSetup 0 0 1 TestOverwrites 0 0 2 TestReads 0 0 3 "
	setCache(t)
	r, err := b.RecordTests(t.Context(), RecordOptions{})
	check(t, logsOf(t, r, err), want)
	check(t, r.Problems, "[]")

	// The next command finds other testdata.
	if err := os.Chtimes(filepath.Join(root, "testdata/a"), time.Time{}, time.Unix(1, 0)); err != nil {
		t.Fatal(err)
	}
	clear(b.suites)
	r, err = b.CachedTests(t.Context())
	check(t, fmt.Sprint(logsOf(t, r, err), len(r.Stale), r.Stale[0].IsStale, r.NeedsRefresh), "[] 4 true true")

	r, err = b.RefreshTests(t.Context(), RecordOptions{})
	check(t, logsOf(t, r, err), want)
	check(t, fmt.Sprint(r.Stale, r.Logs[0].IsStale, r.NeedsRefresh), "[] false false")
}
