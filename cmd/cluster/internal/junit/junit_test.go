package junit

import (
	"encoding/xml"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
)

func create(t *testing.T) *File {
	t.Helper()
	f, err := Create(filepath.Join(t.TempDir(), "new", "junit.xml"), "cluster chaos", "cluster chaos --seeds 1-9")
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func read(t *testing.T, path string) suite {
	t.Helper()
	var d document
	text, err := os.ReadFile(path)
	if err == nil {
		err = xml.Unmarshal(text, &d)
	}
	if err != nil || d.totals != d.Suite.totals || d.Tests != len(d.Suite.Cases) {
		t.Fatalf("error %v in\n%.2000s", err, text)
	}
	return d.Suite
}

func (s suite) counts() string {
	return fmt.Sprintf("%d tests, %d failures, %d errors, %d skipped", s.Tests, s.Failures, s.Errors, s.Skipped)
}

func TestKilledCommandLeavesNoPass(t *testing.T) {
	f := create(t)
	if s := read(t, f.path); s.Errors != 1 {
		t.Errorf("at the start: %s", s.counts())
	}
	f.Add(Case{Name: "seed 1", Status: verdict.Passed})
	f.Add(Case{Name: "seed 2", Status: verdict.Violation})
	if got, want := read(t, f.path).counts(), "3 tests, 1 failures, 1 errors, 0 skipped"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestFileShowsTheExitCode(t *testing.T) {
	for _, c := range []struct {
		name    string
		cases   []verdict.Verdict
		exit    verdict.Verdict
		message string
		want    string
	}{
		{"pass", []verdict.Verdict{verdict.Passed, verdict.Skipped}, verdict.Passed, "",
			"2 tests, 0 failures, 0 errors, 1 skipped"},
		{"pass without cases", nil, verdict.Passed, "", "1 tests, 0 failures, 0 errors, 0 skipped"},
		{"only skipped", []verdict.Verdict{verdict.Skipped}, verdict.Passed, "",
			"1 tests, 0 failures, 0 errors, 1 skipped"},
		{"violation", []verdict.Verdict{verdict.Violation, verdict.Undecided}, verdict.Violation, "",
			"2 tests, 1 failures, 1 errors, 0 skipped"},
		{"undecided as a whole", []verdict.Verdict{verdict.Passed, verdict.Skipped}, verdict.Undecided, "",
			"3 tests, 0 failures, 1 errors, 1 skipped"},
		{"error after a pass", []verdict.Verdict{verdict.Passed}, verdict.Error, "disk full",
			"2 tests, 0 failures, 1 errors, 0 skipped"},
	} {
		f := create(t)
		for _, status := range c.cases {
			f.Add(Case{Status: status})
		}
		if err := f.Close(c.exit, c.message); err != nil {
			t.Fatal(err)
		}
		if got := read(t, f.path).counts(); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestTextStaysText(t *testing.T) {
	const text, shown = "]]></failure><b a=\"&\">\x00\x1b[2J\xff\ufffe\u202e", `]]></failure><b a="&">\x00\x1b[2J�\ufffe\u202e`
	again := "cluster chaos --call '" + strings.Repeat("x", 2*maxDetails) + "\n<'"
	f := create(t)
	f.Add(Case{Name: text, Status: verdict.Violation, Message: text, Details: strings.Repeat("é", maxDetails+1),
		Again: again})
	if err := f.Close(verdict.Violation, ""); err != nil {
		t.Fatal(err)
	}
	c := read(t, f.path).Cases[0]
	want := shown + "\n" + strings.Repeat("é", maxDetails) + "…\nagain: " + again
	if c.Name != shown || c.Failure.Message != shown || c.Failure.Text != want {
		t.Errorf("name %q, message %q, text %.200q", c.Name, c.Failure.Message, c.Failure.Text)
	}
}

func TestSizeIsBounded(t *testing.T) {
	f := create(t)
	for range 100_000 {
		f.Add(Case{Name: "seed", Status: verdict.Passed})
	}
	f.Add(Case{Name: "last", Status: verdict.Violation})
	if err := f.Close(verdict.Violation, ""); err != nil {
		t.Fatal(err)
	}
	if s := read(t, f.path); s.Tests != MaxListed+2 || s.Failures != 1 {
		t.Error(s.counts())
	}
}

func TestCreateReplacesOnlyFiles(t *testing.T) {
	target, dir := create(t).path, t.TempDir()
	link := filepath.Join(dir, "link")
	if err := os.Symlink(target, link); err != nil {
		t.Fatal(err)
	}
	if _, err := Create(link, "through a link", ""); err != nil || read(t, target).Name != "through a link" {
		t.Errorf("the link's target was not written: %v", err)
	}
	for _, path := range []string{dir, filepath.Join(target, "below-a-file")} {
		if _, err := Create(path, "", ""); err == nil {
			t.Errorf("%s was accepted", path)
		}
	}
}
