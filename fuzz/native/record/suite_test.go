package record

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-raft/lockstep/internal/host/usercache"
)

// fakeSuite has tests with names of one letter, each of which applies one entry.
type fakeSuite struct {
	*Suite
	t        *testing.T
	cacheDir string
	// each is the time that a test takes. alter, unless it is nil, changes its outcome.
	each  time.Duration
	alter func(attempt, *outcome)
	ran   string
}

// afterEdit calls test, in virtual time, with a new version of a suite whose recording has had time for A, B and C.
func afterEdit(t *testing.T, test func(context.Context, *fakeSuite)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeSuite{t: t, cacheDir: filepath.Join(t.TempDir(), "cache"), each: 25 * time.Second}
		f.Suite = &Suite{taps: &Taps{Methods: []Tap{{}}}, names: strings.Fields("A B C D E"), run: f.runTest,
			cache: usercache.At(f.cacheDir), key: "first", latestKey: "latest"}
		f.want("nothing")(f.Cached(), nil)
		f.want("ran=ABC fresh=ABC stale= [2 of 5 left]")(f.Record(t.Context(), Options{}))
		f.key = "second"
		test(t.Context(), f)
	})
}

func (f *fakeSuite) runTest(ctx context.Context, at attempt, _ *budget) (outcome, error) {
	f.ran += at.name
	select {
	case <-ctx.Done():
		return outcome{}, ctx.Err()
	case <-time.After(f.each):
	}

	o := outcome{logs: [][]byte{fmt.Appendf(nil, `{"Index":%d}`, at.name[0])}}
	if f.alter != nil {
		f.alter(at, &o)
	}
	return o, nil
}

// want returns a check of a result, and of the tests that have begun since the last check.
func (f *fakeSuite) want(want string) func(*Applied, error) {
	names := func(logs []Log) (text string) {
		for _, log := range logs {
			text += log.Test
		}
		return text
	}
	return func(a *Applied, err error) {
		f.t.Helper()
		got := "nothing"
		if a != nil {
			rest := strings.ReplaceAll(fmt.Sprint(a.Problems), "tests did not run within the limits", "left")
			if a.NeedsRefresh {
				rest = "unfinished"
			}
			got = fmt.Sprintf("ran=%s fresh=%s stale=%s %s", f.ran, names(a.Logs), names(a.Stale), rest)
		}
		if got != want || err != nil {
			f.t.Errorf("got %q and the error %v, want %q", got, err, want)
		}
		f.ran = ""
	}
}

func (f *fakeSuite) searchOf(d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(f.t.Context(), d)
	f.t.Cleanup(cancel)
	return ctx
}

func TestSearchDoesNotShortenTheRecording(t *testing.T) {
	afterEdit(t, func(ctx context.Context, f *fakeSuite) {
		f.want("ran= fresh= stale=ABC unfinished")(f.Cached(), nil)
		f.each = 35 * time.Second
		f.want("ran=ABC fresh=ABC stale= [2 of 5 left]")(f.Refresh(ctx, Options{}))
		f.want("ran= fresh=ABC stale= [2 of 5 left]")(f.Cached(), nil)

		// If the tests have really become slower, a cold run has fewer.
		f.want("ran=AB fresh=AB stale= [3 of 5 left]")(f.Record(ctx, Options{}))
	})
}

func TestStoppedRecordingIsResumed(t *testing.T) {
	afterEdit(t, func(ctx context.Context, f *fakeSuite) {
		if _, err := f.Refresh(f.searchOf(30*time.Second), Options{}); err == nil {
			f.t.Error("a stopped recording has no error")
		}
		f.want("ran=AB fresh=A stale=BC unfinished")(f.Cached(), nil)
		f.want("ran=BC fresh=ABC stale= [2 of 5 left]")(f.Refresh(ctx, Options{}))
	})
}

func TestLateTestsTakeTurns(t *testing.T) {
	afterEdit(t, func(ctx context.Context, f *fakeSuite) {
		f.key = "first"
		f.RecordLate(f.searchOf(time.Second))
		f.RecordLate(f.searchOf(30 * time.Second))
		f.want("ran=DED fresh=ABC stale=E [1 of 5 left]")(f.Cached(), nil)
		f.want("ran= fresh=ABC stale= [2 of 5 left]")(f.Record(ctx, Options{}))

		f.key = "second"
		f.want("ran=ABC fresh=ABC stale=E [2 of 5 left]")(f.Refresh(ctx, Options{}))
	})
}

func TestRemovedTestsLeaveNoLogs(t *testing.T) {
	afterEdit(t, func(ctx context.Context, f *fakeSuite) {
		f.names = []string{"A", "X"}
		f.want("ran= fresh= stale=A unfinished")(f.Cached(), nil)
		f.want("ran=AX fresh=AX stale= []")(f.Refresh(ctx, Options{}))
		f.want("ran= fresh=AX stale= []")(f.Record(ctx, Options{}))
	})
}

func TestCorruptRecordingIsAMiss(t *testing.T) {
	afterEdit(t, func(_ context.Context, f *fakeSuite) {
		if err := os.Truncate(filepath.Join(f.cacheDir, "first.cached"), 100); err != nil {
			f.t.Fatal(err)
		}
		f.want("nothing")(f.Cached(), nil)
	})
}

func TestStoppedCommandKeepsTheRecordingOfAnother(t *testing.T) {
	afterEdit(t, func(ctx context.Context, f *fakeSuite) {
		unfinished, _ := f.load()
		f.want("ran=ABC fresh=ABC stale= [2 of 5 left]")(f.Refresh(ctx, Options{}))
		f.save(unfinished)
		f.want("ran= fresh=ABC stale= [2 of 5 left]")(f.Cached(), nil)
	})
}

func TestFailuresThatASearchMayCause(t *testing.T) {
	afterEdit(t, func(ctx context.Context, f *fakeSuite) {
		f.alter = func(_ attempt, o *outcome) {
			if f.ran == "A" {
				*o = outcome{problem: "failed"}
			}
		}
		f.want("ran=ABCA fresh=ABC stale= [2 of 5 left]")(f.Refresh(ctx, Options{}))

		f.key = "third"
		f.alter = func(_ attempt, o *outcome) { *o = outcome{problem: "failed", portInUse: true} }
		if _, err := f.Refresh(ctx, Options{}); !errors.Is(err, ErrPortInUse) || !f.Cached().NeedsRefresh {
			f.t.Errorf("with a port in use, got the error %v and kept %+v", err, f.Cached())
		}
	})
}

func TestCopiesDisplaceNoTest(t *testing.T) {
	afterEdit(t, func(ctx context.Context, f *fakeSuite) {
		f.alter = func(at attempt, o *outcome) {
			if at.name < "C" && !at.inCopy {
				*o = outcome{problem: "may not write", needsCopy: true}
			}
		}
		f.want("ran=ABCA fresh=AC stale= [3 of 5 left]")(f.Record(ctx, Options{}))
		f.RecordLate(ctx)
		f.want("ran=BBDE fresh=AC stale=BDE []")(f.Cached(), nil)
	})
}

func TestSearchTakesThePortOfATestThatWasFixed(t *testing.T) {
	afterEdit(t, func(ctx context.Context, f *fakeSuite) {
		f.names = []string{"A"}
		// A test that collides without a search too must not make each search run twice.
		for collidedBefore, want := range map[bool]error{false: ErrPortInUse, true: nil} {
			f.alter = func(_ attempt, o *outcome) { *o = outcome{problem: "failed", portInUse: collidedBefore} }
			if _, err := f.Record(ctx, Options{}); err != nil {
				f.t.Fatal(err)
			}

			f.key += "-edited"
			f.alter = func(_ attempt, o *outcome) { *o = outcome{problem: "failed", portInUse: true} }
			if _, err := f.Refresh(ctx, Options{}); !errors.Is(err, want) {
				f.t.Errorf("got the error %v, want %v", err, want)
			}
		}
	})
}

func TestRecordDoesNotReuseATestThatGotMoreTime(t *testing.T) {
	afterEdit(t, func(ctx context.Context, f *fakeSuite) {
		f.names = []string{"A"}
		f.each = serverTestTimeout + time.Second
		f.want("ran=A fresh=A stale= []")(f.Refresh(ctx, Options{}))
		f.want("ran=A fresh=A stale= []")(f.Record(ctx, Options{}))
	})
}
