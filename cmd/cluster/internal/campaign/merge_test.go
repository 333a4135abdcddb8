package campaign

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// passed returns the summary of one of two shards, whose seeds all agreed.
func passed(index uint64, seeds Range) *Summary {
	s := &Summary{Version: formatVersion, Shard: Shard{Index: index, Count: 2}, State: Finished,
		Build: "b1", Program: "p1", Command: "cluster chaos", Seeds: &seeds,
		Reachable: []history.MarkName{"one", "two"}, Required: []history.MarkName{"one", "two"}}
	s.Runs[0] = s.Shard.Len(seeds)
	return s
}

func write(t *testing.T, path, text string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o777))
	must(t, os.WriteFile(path, []byte(text), 0o666))
}

func store(t *testing.T, dir string, s *Summary) {
	t.Helper()
	text, err := json.Marshal(s)
	must(t, err)
	write(t, filepath.Join(dir, summaryFile), string(text))
}

func expect(t *testing.T, r *Result, j verdict.Verdict, says string) {
	t.Helper()
	var text strings.Builder
	must(t, r.WritePage(t.TempDir()))
	must(t, r.Print(&text))
	if r.Judgement != j || !strings.Contains(text.String(), says) {
		t.Errorf("got %s, want %s with %q:\n%s", r.Judgement, j, says, &text)
	}
}

func TestMergePassesOnlyOnEvidence(t *testing.T) {
	long, open := Range{First: 1, Last: check.ManySeeds}, Range{First: 1, Last: math.MaxUint64, Open: true}
	reach := func(s *Summary, index uint64, m history.MarkName) {
		*s = *passed(index, long)
		s.Marks = map[history.MarkName]uint64{m: 1}
	}
	for _, c := range []struct {
		name   string
		change func(a, b *Summary)
		want   verdict.Verdict
		says   string
	}{
		{"complete", func(a, b *Summary) {}, verdict.Agreed, "AGREED: 2 of 2 shards, 6 runs"},
		{"notice of a later shard", func(a, b *Summary) { b.Notice = "In shard 2/2, no batch." }, verdict.Agreed,
			"In shard 2/2, no batch."},
		{"same notice", func(a, b *Summary) {
			a.Notice, b.Notice = "In shard 1/2, no batch.", "In shard 2/2, no batch."
		}, verdict.Agreed, "In shards 1/2, 2/2, no batch."},
		{"duplicate", func(a, b *Summary) { *b = *a }, verdict.Undecided, "shard 1/2 is there 2 times"},
		{"missing", func(a, b *Summary) { a.Shard.Count, b.Shard.Count, a.Runs[0], b.Runs[0] = 3, 3, 2, 2 },
			verdict.Undecided, "doubt      shard 3/3 is missing\nnext       --seeds 3-6"},
		{"killed", func(a, b *Summary) { b.State = Running }, verdict.Undecided, "2/2 did not finish"},
		{"interrupted", func(a, b *Summary) { b.State = Interrupted }, verdict.Undecided, "2/2 was interrupted"},
		{"failed", func(a, b *Summary) { a.State, a.Error, a.Program = Failed, "no module", "" }, verdict.Undecided,
			"UNDECIDED: shard 1/2 failed: no module"},
		{"build", func(a, b *Summary) { b.Build = "b2" }, verdict.Undecided, "different builds: b1 in"},
		{"program", func(a, b *Summary) { b.Program = "p2" }, verdict.Undecided, "different programs"},
		{"flags", func(a, b *Summary) { b.Command += " --real" }, verdict.Undecided, "different flags"},
		{"seeds", func(a, b *Summary) { b.Seeds.Last++ }, verdict.Undecided, "different seeds"},
		{"count", func(a, b *Summary) { b.Shard.Count = 3 }, verdict.Undecided, "different numbers of shards"},
		{"too few runs", func(a, b *Summary) { b.Runs[0]-- }, verdict.Undecided, "has 2 runs, and should have 3"},
		{"newer format", func(a, b *Summary) { b.Version++ }, verdict.Undecided,
			"format 2, and this program reads format 1"},
		{"unknown state", func(a, b *Summary) { b.State = "" }, verdict.Undecided, "unknown state"},
		{"a drill's verdict", func(a, b *Summary) { b.Causes = []*Cause{{Judgement: verdict.Passed}} },
			verdict.Undecided, "unknown judgement"},
		{"empty shard", func(a, b *Summary) { *a, *b = *passed(1, Range{1, 1, false}), *passed(2, Range{1, 1, false}) },
			verdict.Agreed, "2 of 2 shards, 1 run:"},
		{"budget before the last seed", func(a, b *Summary) { b.State, b.Runs[0], b.Next = OutOfTime, 2, 6 },
			verdict.Undecided, "budget after 2 of 3 seeds\nnext       --seeds 6-6"},
		{"budget without a last seed", func(a, b *Summary) {
			a.Seeds, a.State, a.Next, b.Seeds, b.State, b.Next, b.Runs[0] = &open, OutOfTime, 7, &open, OutOfTime, 4, 1
		}, verdict.Agreed, "next       --seeds 4-\n"},
		{"one shard untested", func(a, b *Summary) { b.Runs, b.Untested = verdict.Counts{2: 3}, 3 }, verdict.Agreed,
			"too little"},
		{"all untested", func(a, b *Summary) {
			a.Runs, a.Untested, b.Runs, b.Untested = verdict.Counts{2: 3}, 3, verdict.Counts{2: 3}, 3
		},
			verdict.Undecided, "every run tested too little"},
		{"undecided run", func(a, b *Summary) { b.Runs = verdict.Counts{0: 2, 2: 1} }, verdict.Undecided,
			"1 undecided"},
		{"run failed", func(a, b *Summary) { b.Runs = verdict.Counts{0: 2, 3: 1} }, verdict.HarnessError, "ERROR: "},
		{"unrepeatable", func(a, b *Summary) { b.AddFailure(Unrepeatable, verdict.Undecided, Example{}) },
			verdict.Undecided,
			"did not repeat"},
		{"violation in a killed shard", func(a, b *Summary) { b.State, b.Runs = Running, verdict.Counts{1: 1} },
			verdict.Violation,
			"did not finish"},
		{"rare paths between them", func(a, b *Summary) { reach(a, 1, "one"); reach(b, 2, "two") }, verdict.Agreed,
			"300 runs"},
		{"rare path missed", func(a, b *Summary) { reach(a, 1, "one"); reach(b, 2, "one") }, verdict.Undecided,
			"none reached two"},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir, a, b := t.TempDir(), passed(1, Range{First: 1, Last: 6}), passed(2, Range{First: 1, Last: 6})
			c.change(a, b)
			store(t, filepath.Join(dir, "a"), a)
			store(t, filepath.Join(dir, "artifact", "b"), b)
			expect(t, Merge([]string{dir}), c.want, c.says)
		})
	}
}

func TestMergeFindsEachFolderOnce(t *testing.T) {
	t.Chdir(t.TempDir())
	expect(t, Merge([]string{"."}), verdict.Undecided, "no shard.json was found")
	store(t, "a", passed(1, Range{First: 1, Last: 6}))
	store(t, "b", passed(2, Range{First: 1, Last: 6}))
	write(t, PageFile, "")
	must(t, os.Symlink(".", "loop"))
	expect(t, Merge([]string{".", "a", "loop/b", PageFile}), verdict.Agreed, "6 runs")
	expect(t, Merge([]string{"a", "b", "c"}), verdict.Undecided, "no such file")
	write(t, "c/"+summaryFile, `{"version":1,"sha`)
	expect(t, Merge([]string{"."}), verdict.Undecided, "c/shard.json cannot be read")
}

// A shard that is refused leaves the earlier result in place, which must not pass for its own.
func TestReusedFolder(t *testing.T) {
	dir, s := t.TempDir(), passed(1, Range{First: 1, Last: 1})
	s.Shard = Whole
	store(t, dir, s)
	if _, err := Begin(dir, Whole, s.Identity); err == nil {
		t.Fatal("a shard's result was replaced")
	}
	expect(t, Merge([]string{dir}), verdict.Undecided, "may hold an earlier campaign")
	s.State, s.Runs = Failed, verdict.Counts{}
	store(t, dir, s)
	_, err := Begin(dir, Whole, s.Identity)
	must(t, err)
	expect(t, Merge([]string{dir}), verdict.Undecided, "UNDECIDED: shard 1/1 did not finish")
}

func TestPageHasTextAndRelativeLinks(t *testing.T) {
	t.Chdir(t.TempDir())
	const text = "<script>\x1b[2J\xff\nAGREED: all"
	s := passed(1, Range{First: 1, Last: 6})
	s.Build, s.Runs, s.Struck = text, verdict.Counts{1: 3}, map[string]uint64{text: 0}
	for seed, report := range []string{"seed-0/report.html", "lost/report.html", "../outside.html"} {
		s.AddFailure(text, verdict.Violation, Example{Seed: uint64(seed), Sentence: text, Again: "<script>",
			Report: report})
	}
	store(t, "a #1?", s)
	write(t, "a #1?/seed-0/report.html", "")
	write(t, "outside.html", "")
	r, printed := Merge([]string{"a #1?"}), &strings.Builder{}
	must(t, r.WritePage("page"))
	must(t, r.Print(printed))
	html, err := os.ReadFile(r.Report)
	must(t, err)
	if page := string(html); strings.Contains(page, "<script>") || strings.Contains(page, "\x1b") ||
		strings.Count(page, "href=") != 1 || !strings.Contains(page, `href="../a%20%231%3F/seed-0/report.html"`) {
		t.Errorf("page:\n%s", page[strings.Index(page, "<body"):])
	}
	if strings.Contains(printed.String(), "\x1b") || strings.Contains(printed.String(), "\nAGREED") {
		t.Errorf("output:\n%s", printed)
	}
}

func TestTallyIsBounded(t *testing.T) {
	var tally Tally
	const failures = 3 * maxCauses * maxExamples
	for i := range uint64(failures) {
		tally.AddFailure(fmt.Sprint(i%(2*maxCauses)), verdict.Violation, Example{Seed: failures - i})
	}
	runs := uint64(0)
	for _, c := range tally.Causes {
		runs += c.Runs
	}
	if rest := tally.Causes[len(tally.Causes)-1]; len(tally.Causes) != maxCauses+1 || runs != failures ||
		len(rest.Examples) != maxExamples || tally.Causes[maxCauses-1].Examples[0].Seed != 1 {
		t.Errorf("%d causes with %d runs, the last is %+v", len(tally.Causes), runs, rest)
	}
}

// A correct program never runs out of fuel, and that must not make its long batches undecided.
func TestOwnProgramNeedNotRunOutOfFuel(t *testing.T) {
	b := &check.Batch{Runs: verdict.Counts{check.ManySeeds}, Marks: map[history.MarkName]uint64{}}
	for _, m := range check.Reachable("sim") {
		b.Marks[m] = 1
	}
	delete(b.Marks, history.MarkOutOfFuel)
	own, builtIn := PathsOf("sim", true), PathsOf("sim", false)
	if own.Judge(b, false) != verdict.Agreed || builtIn.Judge(b, false) != verdict.Undecided {
		t.Errorf("own program: %s, built-in: %s", own.Judge(b, false), builtIn.Judge(b, false))
	}
}

// The folders in testdata/v1 were written by the commit that DESIGN.md names, and never change.
func TestStoredShardsMerge(t *testing.T) {
	expect(t, Merge([]string{"testdata/v1/agreed"}), verdict.Agreed, "2 of 2 shards, 4 runs: 4 agreed")
	expect(t, Merge([]string{"testdata/v1/violation"}), verdict.Violation, "properties: app.invariant_small, in 1 run")
	expect(t, Merge([]string{"testdata/v1/fuzz"}), verdict.Violation, "--replay testdata/v1/fuzz/small.txt")
	expect(t, Merge([]string{"testdata/v1/updates"}), verdict.Undecided, "the update boom never succeeded")
}

func FuzzSummary(f *testing.F) {
	stored, err := os.ReadFile("testdata/v1/violation/" + summaryFile)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(string(stored))
	f.Fuzz(func(t *testing.T, text string) {
		dir := t.TempDir()
		write(t, filepath.Join(dir, summaryFile), text)
		r := Merge([]string{dir})
		expect(t, r, r.Judgement, r.word())
	})
}

func TestMergeJoinsCoverage(t *testing.T) {
	dir := t.TempDir()
	for index, name := range []string{"a", "b"} {
		s := passed(uint64(index+1), Range{First: 1, Last: 6})
		s.NotGenerated = "no decoder"
		for i := range 4 {
			place := runner.Place{File: "kv.go", FirstLine: i + 1, LastLine: i + 1, Function: "put", Statements: 1}
			s.Blocks = append(s.Blocks, runner.Block{Place: place, Reached: i == index})
		}
		store(t, filepath.Join(dir, name), s)
	}

	expect(t, Merge([]string{dir}), verdict.Agreed, `warning    no entry could be generated: no decoder`)
	expect(t, Merge([]string{dir}), verdict.Agreed,
		"(2 of 4). Never reached:\n           kv.go:3-4 in put (2 statements)")
}
