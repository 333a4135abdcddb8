package archive_test

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/internal/dev/archivetest"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/recovery/archive"
	"github.com/lockstep-raft/lockstep/snapshot"
)

var must = archivetest.Must

// fixture is an archive of the rounds 2 to 12, with bases at 2, 6 and 10. Its four segments begin at 2, 2, 6 and 10.
type fixture struct {
	*archivetest.Cluster
	t               *testing.T
	dir             string
	w               *archive.Writer
	bases, segments []string
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{Cluster: archivetest.New(t, 1), t: t, dir: t.TempDir()}
	f.w = archivetest.OpenWriter(t, f.dir)
	f.Begin(f.w)
	for round := 3; round <= 12; round++ {
		f.Archive(f.w, round)
		if round%4 == 2 {
			f.AddBase(f.w)
		}
	}
	f.bases = fsutil.Glob(f.dir, "*", "*.backup")
	f.segments = fsutil.Glob(f.dir, "*", "*.rounds")
	return f
}

// summary describes the archive, after checking that each span yields exactly its rounds.
func (f *fixture) summary() string {
	f.t.Helper()
	a, err := archive.Read(f.t.Context(), f.dir)
	must(f.t, err)
	defer a.Close()
	return f.describe(a)
}

func (f *fixture) describe(a *archive.Archive) string {
	f.t.Helper()
	var parts []string
	for _, s := range a.Spans {
		reached := s.Bases[0].Round
		for r, err := range s.Records(reached + 1) {
			must(f.t, err)
			if r.Mark != nil {
				continue
			}
			if want := f.Log[reached]; r.Index != want.Index || !bytes.Equal(r.Data, want.Data) {
				f.t.Fatalf("round %d differs", want.Round)
			}
			reached++
		}
		if reached != s.Last.Round {
			f.t.Fatalf("%v yields the rounds up to %d", s, reached)
		}
		parts = append(parts, fmt.Sprintf("%d-%d", s.Bases[0].Round, reached))
	}

	if a.IsUnordered {
		parts = append(parts, "unordered")
	}
	if a.EndIsLost {
		parts = append(parts, "end lost")
	} else if len(a.Corruption) > 0 {
		parts = append(parts, "corrupt")
	}
	return strings.Join(parts, ", ")
}

func (f *fixture) expect(want string) {
	f.t.Helper()
	if got := f.summary(); got != want {
		f.t.Fatalf("the archive has %q, want %q", got, want)
	}
}

func (f *fixture) restart() {
	must(f.t, f.w.Close())
	f.w = archivetest.OpenWriter(f.t, f.dir)
}

func (f *fixture) read(path string) []byte {
	data, err := os.ReadFile(path)
	must(f.t, err)
	return data
}

func (f *fixture) flip(path string, offset int) {
	data := f.read(path)
	data[offset] ^= 0x10
	must(f.t, os.WriteFile(path, data, 0o600))
}

func TestWriterKilledAtEveryByte(t *testing.T) {
	f := newFixture(t)
	last := f.segments[3]
	synced := len(f.read(last))
	f.Archive(f.w, 13)
	whole := f.read(last)

	for size := synced; size < len(whole); size++ {
		must(t, os.WriteFile(last, whole[:size], 0o600))
		f.expect("2-12")

		f.restart()
		f.Archive(f.w, 13)
		f.expect("2-13")
		must(t, os.Remove(fsutil.Glob(f.dir, "*", "*.rounds")[4]))
	}
}

// The limit on a file's size stores a part of the write first, as a full disk does.
func TestAppendAfterAShortWrite(t *testing.T) {
	// The limit holds for the whole process, and would also hit the log that go test has it write.
	const inChild = "LOCKSTEP_TEST_SHORT_WRITE"
	if os.Getenv(inChild) == "" {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), inChild+"=1")
		if out, err := child.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return
	}

	f := newFixture(t)
	f.RunTo(15)
	var usual syscall.Rlimit
	must(t, syscall.Getrlimit(syscall.RLIMIT_FSIZE, &usual))

	limit := syscall.Rlimit{Cur: uint64(len(f.read(f.segments[3])) + 150), Max: usual.Max}
	must(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &limit))
	err := f.Append(f.w, f.Mark())
	must(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &usual))
	if !errors.Is(err, syscall.EFBIG) {
		t.Fatalf("the write ended with %v", err)
	}

	f.expect("2-12")
	f.Archive(f.w, 16)
	f.expect("2-16")
}

func TestEveryFlippedByteIsNoticed(t *testing.T) {
	f := newFixture(t)
	last := f.segments[3]
	for offset := range f.read(last) {
		f.flip(last, offset)
		a, err := archive.Read(t.Context(), f.dir)
		if !snapshot.IsOtherVersion(err) && (err != nil || !a.EndIsLost) {
			t.Fatalf("offset %d: %+v, %v", offset, a, err)
		}
		if err == nil {
			a.Close()
		}
		f.flip(last, offset)
	}
}

func TestLaterVersionIsRefused(t *testing.T) {
	f := newFixture(t)
	must(t, f.w.Close())
	f.flip(f.segments[3], 4)

	_, readErr := archive.Read(t.Context(), f.dir)
	_, writeErr := archive.OpenWriter(f.dir)
	if !snapshot.IsOtherVersion(readErr) || !snapshot.IsOtherVersion(writeErr) {
		t.Errorf("got %v and %v", readErr, writeErr)
	}
}

// makeUnreadable replaces a file with one whose first read fails with EIO.
func makeUnreadable(path string) error {
	return errors.Join(os.Remove(path), os.Symlink("/proc/self/mem", path))
}

func TestBadSectors(t *testing.T) {
	f := newFixture(t)
	must(t, errors.Join(f.w.Close(), makeUnreadable(f.bases[2]), makeUnreadable(f.segments[3])))
	if err := (archive.Base{Path: f.bases[2], Round: 10}).Check(); !errors.Is(err, archive.ErrCorrupt) {
		t.Errorf("the base: %v", err)
	}
	if _, err := archive.OpenWriter(f.dir); !errors.Is(err, syscall.EIO) {
		t.Errorf("the writer: %v", err)
	}
}

func TestHolesAreNoticed(t *testing.T) {
	for name, c := range map[string]struct {
		harm func(*fixture) error
		want string
	}{
		"a missing segment": {func(f *fixture) error { return os.Remove(f.segments[2]) }, "2-6, 10-12, corrupt"},
		"a truncated segment": {func(f *fixture) error { return os.Truncate(f.segments[2], 120) },
			"2-6, 10-12, corrupt"},
		"an empty segment": {func(f *fixture) error { return os.Truncate(f.segments[3], 0) }, "2-10, end lost"},
		"a base after the end": {func(f *fixture) error {
			return errors.Join(os.Remove(f.segments[2]), os.Remove(f.segments[3]))
		}, "2-6, end lost"},
		"a base before the start": {func(f *fixture) error {
			return errors.Join(os.Remove(f.segments[0]), os.Remove(f.segments[1]))
		}, "6-12, corrupt"},
		"a flipped version": {func(f *fixture) error {
			f.flip(f.segments[2], 4)
			return nil
		}, "2-6, 10-12, corrupt"},
		"a bad sector":         {func(f *fixture) error { return makeUnreadable(f.segments[2]) }, "2-6, 10-12, corrupt"},
		"a missing later base": {func(f *fixture) error { return os.Remove(f.bases[1]) }, "2-12"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			must(t, c.harm(f))
			f.expect(c.want)

			a, err := archive.Skim(t.Context(), f.dir, 0)
			must(t, err)
			defer a.Close()
			if got := f.describe(a); got != c.want {
				t.Errorf("a skim finds %q", got)
			}
		})
	}
}

func TestWriterContinuesAfterAPowerFailure(t *testing.T) {
	f := newFixture(t)
	must(t, os.Truncate(f.segments[3], 8192)) // the length has reached the disk, and the data has not
	f.expect("2-12, end lost")
	f.restart()
	f.expect("2-12, end lost")
	f.Archive(f.w, 14)
	f.expect("2-14")
	if f.w.NeedsBase(time.Hour) {
		t.Error("a restart alone asks for a base")
	}
}

// Zeros may stand for one unsynced write or for hours of rounds, so only the user can accept them.
func TestZerosAtTheEndCountUntilTheyAreTruncated(t *testing.T) {
	f := newFixture(t)
	valid := len(f.read(f.segments[3]))
	must(t, os.Truncate(f.segments[3], 8192))
	f.restart()
	f.RunTo(20)
	f.Begin(f.w)
	f.expect("2-12, 20-20, corrupt")

	must(t, os.Truncate(f.segments[3], int64(valid)))
	f.expect("2-12, 20-20")
}

func TestBaseReplacesAnotherOfItsRound(t *testing.T) {
	f := newFixture(t)
	folder, _ := f.w.History()
	must(t, os.WriteFile(filepath.Join(folder, "000000000012-ffffffff.backup"), nil, 0o600))
	f.AddBase(f.w)
	if faults, err := archive.CheckBases(t.Context(), f.dir); faults != nil || err != nil {
		t.Error(faults, err)
	}
}

func TestRestartHidesNoCorruption(t *testing.T) {
	f := newFixture(t)
	f.flip(f.segments[3], 130)
	f.restart()
	if f.w.Append(f.Mark(), func(func(archive.Record) error) error { return fs.ErrClosed }) == nil {
		t.Fatal("a failed download was appended")
	}
	f.expect("2-10, end lost")
	if f.w.Corruption == nil {
		t.Error("the writer has nothing to report")
	}
}

func TestLostBasesAreNoticed(t *testing.T) {
	f := newFixture(t)
	must(t, errors.Join(os.Remove(f.bases[0]), os.Remove(f.bases[2])))
	a, err := archive.Read(t.Context(), f.dir)
	must(t, err)
	if !strings.Contains(fmt.Sprint(a.Gaps), "no backup for its rounds 2 to 5") || !f.w.NeedsBase(time.Hour) {
		t.Errorf("the gaps are %q, or the writer wants no base", a.Gaps)
	}
}

func TestRenamedPartsAreNoticed(t *testing.T) {
	f := newFixture(t)
	f.RunTo(20)
	f.Begin(f.w)
	history, _ := f.w.History()
	must(t, os.WriteFile(f.bases[0]+".sha256", nil, 0o600))
	must(t, os.WriteFile(filepath.Join(f.dir, "2027-notes.txt"), nil, 0o600))

	for _, c := range []struct{ path, renamed string }{
		{path: history, renamed: history + ".tar.gz"},
		{path: history, renamed: filepath.Join(f.dir, "incident")},
		{path: f.segments[3], renamed: f.segments[3] + ".gz"},
		{path: f.segments[3], renamed: strings.TrimSuffix(f.segments[3], "rounds") + "bak"},
	} {
		must(t, os.Rename(c.path, c.renamed))
		a, err := archive.Read(t.Context(), f.dir)
		must(t, errors.Join(err, os.Rename(c.renamed, c.path)))
		if text := fmt.Sprint(a.Gaps); strings.Count(text, "was not read") != 1 || !strings.Contains(text, c.renamed) {
			t.Errorf("%s: the warnings are %q", c.renamed, a.Gaps)
		}
	}
}

func TestOnlyNewerPartsCountAsLeftOut(t *testing.T) {
	f := newFixture(t)
	first, _ := f.w.History()
	f.RunTo(20)
	f.Begin(f.w)
	f.Archive(f.w, 22)
	extra := f.AddBase(f.w)
	f.Archive(f.w, 24)
	second, _ := f.w.History()
	segments := fsutil.Glob(second, "*.rounds")
	newest := segments[len(segments)-1]
	mayHaveNewer := func() bool {
		a, err := archive.Skim(t.Context(), f.dir, 0)
		must(t, err)
		defer a.Close()
		return a.MayHaveNewer
	}

	for _, c := range []struct {
		// A name with ".gz" gets unreadable contents.
		path, renamed string
		isNewer       bool
	}{
		{path: newest, renamed: newest + ".gz", isNewer: true},
		{path: newest, renamed: newest + ".bak", isNewer: true},
		{path: newest, renamed: filepath.Join(second, "last"), isNewer: true},
		{path: newest, renamed: filepath.Join(f.dir, "last.rounds.gz"), isNewer: true},
		{path: second, renamed: second + ".tar.gz", isNewer: true},
		{path: second, renamed: filepath.Join(f.dir, "incident"), isNewer: true},
		{path: segments[0], renamed: segments[0] + ".gz"},
		{path: extra, renamed: extra + ".gz"},
		{path: f.segments[3], renamed: f.segments[3] + ".gz"},
		{path: first, renamed: first + ".tar.gz"},
		{path: first, renamed: filepath.Join(f.dir, "old")},
	} {
		kept := c.renamed
		if strings.HasSuffix(c.renamed, ".gz") {
			kept = filepath.Join(t.TempDir(), "kept")
			must(t, os.WriteFile(c.renamed, []byte("\x1f\x8b compressed"), 0o600))
		}
		must(t, os.Rename(c.path, kept))
		if mayHaveNewer() != c.isNewer {
			t.Errorf("%s may have newer rounds: %v", c.renamed, !c.isNewer)
		}
		must(t, errors.Join(os.Rename(kept, c.path), os.RemoveAll(c.renamed)))
	}

	must(t, f.w.Begin(f.Mark()))
	if mayHaveNewer() {
		t.Error("a new history of an idle cluster counts as newer")
	}
	f.Archive(f.w, 26)
	if !mayHaveNewer() {
		t.Error("the rounds of a history without a base are left out")
	}
}

// Whatever is done to the segments, a span yields only the cluster's own rounds, and all of them.
func TestRandomEdits(t *testing.T) {
	f := newFixture(t)
	random := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		path := f.segments[random.IntN(len(f.segments))]
		valid, other := f.read(path), f.read(f.segments[random.IntN(len(f.segments))])
		const header = 5
		edited := slices.Concat(valid[:header+random.IntN(len(valid)-header)], other[random.IntN(len(other)):])
		must(t, os.WriteFile(path, edited, 0o600))
		f.summary()
		must(t, os.WriteFile(path, valid, 0o600))
	}
}

func TestWriterWantsABaseAfterAHole(t *testing.T) {
	f := newFixture(t)
	must(t, errors.Join(os.Remove(f.bases[2]), os.Remove(f.segments[2])))
	f.restart()
	if !f.w.NeedsBase(time.Hour) {
		t.Error("the rounds after the hole would stay useless")
	}
}

// The rounds are never replayed, so they need not be valid.
func TestLargeRoundsAskForABaseAndASegment(t *testing.T) {
	f := newFixture(t)
	mark := f.Mark()
	addMiB := func(n int) {
		mark.Round++
		must(t, f.w.Append(mark, func(add func(archive.Record) error) error {
			return add(archive.Record{Data: make([]byte, n<<20)})
		}))
	}

	for size := 8; size <= 72; size += 8 {
		addMiB(8)
		segments := len(fsutil.Glob(f.dir, "*", "*.rounds"))
		if f.w.NeedsBase(time.Hour) != (size >= 32) || segments > 4 != (size > 64) {
			t.Fatalf("after %d MiB: NeedsBase is %v, with %d segments", size, f.w.NeedsBase(time.Hour), segments)
		}
	}
}

func TestCorruptBackupIsNotReceived(t *testing.T) {
	f := newFixture(t)
	backup := f.Backup()
	backup[len(backup)/2] ^= 1
	if _, err := f.w.Receive(bytes.NewReader(backup)); err == nil || fsutil.Glob(f.dir, ".partial", "*") != nil {
		t.Errorf("got %v, or files are left", err)
	}
}

func TestOnlyTheOwnerReads(t *testing.T) {
	must(t, filepath.Walk(newFixture(t).dir, func(path string, info fs.FileInfo, err error) error {
		if err == nil && info.Mode()&0o077 != 0 {
			t.Errorf("%s has the mode %v", path, info.Mode())
		}
		return err
	}))
}

func TestOpenWriterRefuses(t *testing.T) {
	f := newFixture(t)
	for dir, want := range map[string]string{f.dir: "another process", filepath.Dir(f.bases[0]): "is one history",
		filepath.Dir(f.dir): "neither an archive nor empty", f.bases[0]: "not a directory"} {
		if _, err := archive.OpenWriter(dir); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", dir, err, want)
		}
	}
}

// FuzzSegment replaces the newest segment. Whatever Read accepts must be readable to its end.
func FuzzSegment(f *testing.F) {
	dir, c := f.TempDir(), archivetest.New(f, 1)
	w := archivetest.OpenWriter(f, dir)
	c.Begin(w)
	c.Archive(w, 4)
	path := fsutil.Glob(dir, "*", "*.rounds")[1]
	valid, err := os.ReadFile(path)
	must(f, err)
	f.Add(valid)
	f.Add(valid[:len(valid)/2])

	f.Fuzz(func(t *testing.T, data []byte) {
		must(t, os.WriteFile(path, data, 0o600))
		a, err := archive.Read(t.Context(), dir)
		if snapshot.IsOtherVersion(err) {
			return
		}
		must(t, err)
		defer a.Close()
		for _, s := range a.Spans {
			for _, err := range s.Records(0) {
				must(t, err)
			}
		}
	})
}
