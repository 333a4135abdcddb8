package bench

import (
	"bytes"
	"context"
	"encoding/json"
	"encoding/xml"
	"errors"
	"io"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/internal/dev/facility"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/memstore"
)

func testRun(t *testing.T) *run {
	t.Helper()
	w, err := newWorkshop()
	if err != nil {
		t.Fatal(err)
	}
	s, err := memstore.OpenStore(memstore.StoreConfig{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return &run{ctx: context.Background(), config: Config{Dir: t.TempDir(), Progress: func(string) {}}, workshop: w, store: s, result: &Result{}}
}

// TestSubjectsDoTheSameWork runs one small cell of the matrix under every subject and looks at its counts.
func TestSubjectsDoTheSameWork(t *testing.T) {
	b := testRun(t)
	const pages = 1 << 10
	file, err := contentsFile(b.config.Dir, pages)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	for _, from := range []source{{file: file}, {file: file, copy: true}, {}} {
		for _, name := range matrixTrackers() {
			s, err := b.subject(name, from, pages, false)
			if errors.Is(err, syscall.EINVAL) && name == resident {
				facility.Skip(t, err, facility.Populate)
			}
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			for x, p := range []Pattern{clustered(), scattered(), sequential(64), backward(64), dense(64 << 12)} {
				one, err := s.message("write", p, x+1, false)
				if err != nil {
					t.Fatalf("%s, %s: %v", name, p.Name, err)
				}
				if _, plain := s.(*tracked); plain && one.Counts.Changed != uint64(p.Pages) {
					t.Errorf("%s, %s: %d pages changed, want %d", name, p.Name, one.Counts.Changed, p.Pages)
				}
			}
			if err := s.close(); err != nil {
				t.Error(err)
			}
		}
	}
	if got := b.store.Stats(); got.Live != 0 {
		t.Errorf("the store keeps %+v", got)
	}
}

// The trackers' figures include the audit, at a replica's rate.
func TestUpdatesPayForTheAudit(t *testing.T) {
	const messages = 4 * memstore.AuditSlice / memstore.AuditRoundPages
	s, err := testRun(t).subject(memstore.TrackerCow, source{}, 1<<10, false)
	if err != nil {
		t.Fatal(err)
	}
	defer s.close()
	for n := range messages {
		if _, err := s.message("write", clustered(), n+1, false); err != nil {
			t.Fatal(err)
		}
	}
	if got := s.(*tracked).m.Stats().Audited; got != messages*memstore.AuditRoundPages {
		t.Errorf("%d messages audited %d pages, want %d each", messages, got, memstore.AuditRoundPages)
	}
}

// A tracker that could not run has a time of zero, which must not meet a goal.
func TestFailedTrackerMeetsNoGoal(t *testing.T) {
	b := &run{result: &Result{}}
	for pass := 1; pass <= 2; pass++ {
		for _, name := range mixedTrackers() {
			row := MixedRow{Tracker: name, Pass: pass, Mean: time.Millisecond, Max: time.Millisecond}
			if name == memstore.TrackerAdaptive || name == noPause {
				row = MixedRow{Tracker: name, Pass: pass, Failed: "no userfaultfd"}
			}
			b.result.Mixed = append(b.result.Mixed, row)
		}
	}
	b.mixedFigures()
	if f := b.result.Figures; len(f) != 1 || f[0].Met || !strings.Contains(f[0].Failed, "no userfaultfd") {
		t.Errorf("got %+v, want one figure that names the failure", f)
	}
}

func TestUnknownPart(t *testing.T) {
	_, err := Run(t.Context(), Config{Only: []string{"mixd"}})
	if err == nil || !strings.Contains(err.Error(), "mixed") {
		t.Errorf("got %v, want an error that lists the parts", err)
	}
}

func TestReports(t *testing.T) {
	r := &Result{
		Machine: machine(), Took: time.Minute,
		Cells:   []Cell{{Call: "update", Op: "read", Pattern: "forward", Tracker: memstore.TrackerCow, Pages: 10, Median: time.Millisecond, Samples: 3}, {Failed: "not run"}},
		Mixed:   []MixedRow{{Tracker: memstore.TrackerNaive, Pass: 2, Messages: 1, Mean: time.Millisecond, Max: time.Second}},
		Figures: []display.Figure{{Work: "some", Goal: "1", Measured: "2"}, {Work: "none", Failed: "no memory"}},
	}
	var text, js, svg bytes.Buffer
	if err := errors.Join(r.WriteText(&text), r.WriteJSON(&js), r.WriteSVG(&svg)); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"cow", "missed", "no memory", "not run"} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("the text lacks %q", want)
		}
	}
	var back Result
	if err := json.Unmarshal(js.Bytes(), &back); err != nil || back.Cells[0].Median != time.Millisecond {
		t.Errorf("JSON: %v", err)
	}
	for d := xml.NewDecoder(&svg); ; {
		if _, err := d.Token(); err == io.EOF {
			break
		} else if err != nil {
			t.Fatalf("SVG: %v", err)
		}
	}
}

// TestWhatWasNotMeasuredTakesOneLine: skipped cells take one line, so that they do not bury a slow machine's results.
func TestWhatWasNotMeasuredTakesOneLine(t *testing.T) {
	r := &Result{Cells: []Cell{{Tracker: memstore.TrackerNaive, Median: time.Millisecond}, {Tracker: memstore.TrackerCow, Failed: "no memory"}}}
	for range 300 {
		r.Cells = append(r.Cells, Cell{Tracker: memstore.TrackerUffd, Failed: outOfTime})
	}
	var text strings.Builder
	if err := r.WriteText(&text); err != nil {
		t.Fatal(err)
	}
	if lines := strings.Count(text.String(), "\n"); lines > 15 || !strings.Contains(text.String(), "300 of 302 lines are missing") || !strings.Contains(text.String(), "no memory") {
		t.Errorf("%d lines:\n%s", lines, text.String())
	}
}

func TestScenariosAgainstCow(t *testing.T) {
	const pages = 128
	b := testRun(t)
	b.heated = time.Now()
	file, err := contentsFile(b.config.Dir, pages)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	for i, s := range scenarios(pages) {
		s.repeats = 1
		if err := b.againstCow(s, source{file: file, copy: !s.restored}); err != nil {
			t.Fatalf("%s: %v", s.name, err)
		}
		if f := b.result.Figures[i]; f.Values["protect"] <= 0 || f.Values["cow"] <= 0 {
			t.Errorf("%+v", f)
		}
	}
	if got := b.store.Stats(); got.Live != 0 {
		t.Errorf("the store keeps %+v", got)
	}
}
