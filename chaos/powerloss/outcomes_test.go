//go:build linux && amd64

package powerloss

import (
	"errors"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// outcome is a sequence of calls with all that a power loss may leave of it.
type outcome struct {
	name, before string
	calls        func()
	// allowed lists pictures, separated by "|". The first is the result of Drop.
	allowed string
}

func pwrite(flags int, letters string, sector int64) {
	with("d/f", os.O_RDWR|flags, func(fd int) error {
		_, err := unix.Pwrite(fd, sectors(letters), sector*sectorBytes)
		return err
	})
}

func pwritev2(letters string, offset int64, rwf int) {
	with("d/f", os.O_RDWR, func(fd int) error {
		_, err := unix.Pwritev2(fd, [][]byte{sectors(letters)}, offset, rwf)
		return err
	})
}

// onFile returns a call on the file f, at the position of its second sector.
func onFile(use func(fd int) error) func() {
	return func() {
		with("d/f", os.O_RDWR, func(fd int) error {
			value(unix.Seek(fd, sectorBytes, 0))
			return use(fd)
		})
	}
}

// fromG is like onFile for a call that reads the file g.
func fromG(use func(from, to int) (int, error)) func() {
	return func() {
		with("d/g", os.O_RDONLY, func(from int) error {
			onFile(func(to int) error { return errorOf(use(from, to)) })()
			return nil
		})
	}
}

func errorOf[T any](_ T, err error) error { return err }

func fallocate(mode uint32, offset, length int64) func() {
	return onFile(func(fd int) error { return unix.Fallocate(fd, mode, offset, length) })
}

var contentOutcomes = []outcome{
	{"pwrite", "f=AA", func() { pwrite(0, "BB", 0) }, "f=AA|f=AB|f=BA|f=BB"},
	{"every version", "f=A", func() { pwrite(0, "B", 0); pwrite(0, "C", 0) }, "f=A|f=B|f=C"},
	{"any order", "f=AA", func() { pwrite(0, "B", 0); pwrite(0, "C", 1) }, "f=AA|f=AC|f=BA|f=BC"},
	{"fsync", "f=AA", func() { pwrite(0, "B", 0); syncPath("d/f"); pwrite(0, "C", 1) }, "f=BA|f=BC"},
	{"fdatasync", "f=A", func() { pwrite(0, "BB", 0); onFile(unix.Fdatasync)() }, "f=BB"},
	{"sync of the directory", "f=A", func() { pwrite(0, "B", 0); syncPath("d") }, "f=A|f=B"},
	{"syncfs", "f=A", func() { pwrite(0, "B", 0); put("d/g", "G"); onFile(unix.Syncfs)() }, "f=B g=G"},
	{"sync_file_range", "f=A", func() {
		pwrite(0, "B", 0)
		onFile(func(fd int) error { return unix.SyncFileRange(fd, 0, 0, unix.SYNC_FILE_RANGE_WRITE_AND_WAIT) })()
	}, "f=A|f=B"},
	{"write", "f=AAA", onFile(func(fd int) error { return errorOf(unix.Write(fd, sectors("B"))) }), "f=AAA|f=ABA"},
	{"part of a sector", "f=A", func() {
		with("d/f", os.O_RDWR, func(fd int) error { return errorOf(unix.Write(fd, []byte("B"))) })
	}, "f=A|f=B"},
	{"writev", "f=AAA", onFile(func(fd int) error {
		return errorOf(unix.Writev(fd, [][]byte{sectors("B"), sectors("C")}))
	}), "f=AAA|f=AAC|f=ABA|f=ABC"},
	{"pwritev", "f=AAA", onFile(func(fd int) error {
		return errorOf(unix.Pwritev(fd, [][]byte{sectors("B")}, 2*sectorBytes))
	}), "f=AAA|f=AAB"},
	{"pwritev2 at the position", "f=AA", func() { pwritev2("B", -1, 0) }, "f=AA|f=BA"},
	{"append", "f=A", func() { pwrite(0, "B", 1) }, "f=A|f=A0|f=AB"},
	{"append across blocks", "f=AAAAAAA", func() { pwrite(0, "BC", 7) },
		"f=AAAAAAA|f=AAAAAAA0|f=AAAAAAAB|f=AAAAAAA00|f=AAAAAAA0C|f=AAAAAAAB0|f=AAAAAAABC"},
	{"pwrite with O_APPEND", "f=A", func() { pwrite(os.O_APPEND, "B", 0) }, "f=A|f=A0|f=AB"},
	{"RWF_APPEND", "f=A", func() { pwritev2("B", 0, unix.RWF_APPEND) }, "f=A|f=A0|f=AB"},
	{"O_SYNC", "f=A", func() { pwrite(os.O_SYNC, "BB", 0) }, "f=BB"},
	{"O_DSYNC covers its range", "f=AA", func() { pwrite(0, "BB", 0); pwrite(unix.O_DSYNC, "C", 1) }, "f=AC|f=BC"},
	{"RWF_DSYNC needs the size", "f=A", func() { pwrite(0, "B", 1); pwritev2("C", 2*sectorBytes, unix.RWF_DSYNC) },
		"f=A0C|f=ABC"},
	{"truncate", "f=AB", func() { must(os.Truncate("d/f", sectorBytes)) }, "f=AB|f=A"},
	{"ftruncate grows", "f=A", onFile(func(fd int) error { return unix.Ftruncate(fd, 2*sectorBytes) }), "f=A|f=A0"},
	{"O_TRUNC", "f=AA", func() { put("d/f", "B") }, "f=AA|f=|f=0|f=B"},
	{"write before O_TRUNC", "f=A", func() { pwrite(0, "B", 0); put("d/f", "C") }, "f=A|f=B|f=|f=0|f=C"},
	{"fallocate", "f=A", fallocate(0, 0, 2*sectorBytes), "f=A|f=A0"},
	{"punch hole", "f=ABC", fallocate(unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, 0, 2*sectorBytes),
		"f=ABC|f=00C"},
	{"collapse range", "f=AAAAAAAAB", fallocate(unix.FALLOC_FL_COLLAPSE_RANGE, 0, blockBytes), "f=AAAAAAAAB|f=B"},
	{"insert range", "f=A", fallocate(unix.FALLOC_FL_INSERT_RANGE, 0, blockBytes), "f=A|f=00000000A"},
	{"sendfile", "f=AA g=G", fromG(func(from, to int) (int, error) { return unix.Sendfile(to, from, nil, 1<<30) }),
		"f=AA g=G|f=AG g=G"},
	{"copy_file_range", "f=AAA g=G", fromG(func(from, to int) (int, error) {
		return unix.CopyFileRange(from, nil, to, new(int64), sectorBytes, 0)
	}), "f=AAA g=G|f=GAA g=G"},
	{"clone", "f=A g=GG", fromG(func(from, to int) (int, error) { return 0, unix.IoctlFileClone(to, from) }),
		"f=A g=GG|f=GG g=GG"},
	{"clone range", "f=AAAAAAAAB g=GG", fromG(func(from, to int) (int, error) {
		return 0, unix.IoctlFileCloneRange(to, &unix.FileCloneRange{Src_fd: int64(from), Dest_offset: blockBytes})
	}), "f=AAAAAAAAB g=GG|f=AAAAAAAAGG g=GG"},
	{"chmod", "f=A", func() { must(os.Chmod("d/f", 0o555)); syncData("d/f") }, "f=A|f*=A"},
	{"chmod and fsync", "f=A", func() { must(os.Chmod("d/f", 0o555)); syncPath("d/f") }, "f*=A"},
	{"read-only file", "", func() {
		f := value(os.OpenFile("d/f", os.O_CREATE|os.O_RDWR, 0o444))
		must(errors.Join(errorOf(f.Write(sectors("A"))), f.Close()))
		syncPath("d")
	}, "f=|f=0|f=A"},
	{"read-only mapping", "f=A", onFile(func(fd int) error {
		return unix.Munmap(value(unix.Mmap(fd, 0, sectorBytes, unix.PROT_READ, unix.MAP_SHARED)))
	}), "f=A"},
}

func syncData(path string) { with(path, os.O_RDONLY, unix.Fdatasync) }

func move(from, to string) { must(os.Rename("d/"+from, "d/"+to)) }

var entryOutcomes = []outcome{
	{"create and fsync", "", func() { put("d/f", "A"); syncPath("d/f") }, "|f=A"},
	{"two names in any order", "", func() { put("d/f", ""); put("d/g", "") }, "|f=|g=|f= g="},
	{"unlink", "f=A", func() { must(os.Remove("d/f")) }, "f=A|"},
	{"write and unlink", "f=A", func() { pwrite(0, "B", 0); must(os.Remove("d/f")) }, "f=A|f=B|"},
	{"one name in order", "f=A", func() { must(os.Remove("d/f")); put("d/f", "") }, "f=A||f="},
	{"replace", "f=A", func() { put("d/t", "B"); syncPath("d/t"); move("t", "f") }, "f=A|f=A t=B|f=B"},
	{"replace unsynced", "f=A", func() { put("d/t", "B"); move("t", "f"); syncPath("d") }, "f=|f=0|f=B"},
	{"rename is atomic", "a/ a/f=A b/", func() { move("a/f", "b/f") }, "a/ a/f=A b/|a/ b/ b/f=A"},
	{"sync of the source", "a/ a/f=A b/", func() { move("a/f", "b/f"); syncPath("d/a") }, "a/ b/ b/f=A"},
	{"sync of the target", "a/ a/f=A b/", func() { move("a/f", "b/f"); syncPath("d/b") }, "a/ b/ b/f=A"},
	{"exchange", "f=A g=B", func() {
		must(unix.Renameat2(unix.AT_FDCWD, "d/f", unix.AT_FDCWD, "d/g", unix.RENAME_EXCHANGE))
	}, "f=A g=B|f=B g=A"},
	{"link shares contents", "f=A", func() { must(os.Link("d/f", "d/g")); pwrite(0, "B", 0) },
		"f=A|f=B|f=A g=A|f=B g=B"},
	{"rename onto a link", "f=A", func() { must(os.Link("d/f", "d/g")); syncPath("d"); move("f", "g") }, "f=A g=A"},
	{"symlink", "", func() { must(os.Symlink("f", "d/l")); put("d/l", "") }, "|f=|l>f|f= l>f"},
	{"mkdir", "", func() { must(os.Mkdir("d/a/", 0o755)); put("d/a/f", ""); syncPath("d/a") }, "|a/ a/f="},
	{"rename of a directory", "a/", func() { put("d/a/f", ""); move("a", "b"); syncPath("d") }, "b/|b/ b/f="},
	{"removal of a tree", "a/ a/f=A", func() { must(os.RemoveAll("d/a")) }, "a/ a/f=A|a/|"},
	{"rmdir after a move", "a/ a/f=A b/", func() { move("a/f", "b/f"); must(os.Remove("d/a")); syncPath("d") },
		"b/ b/f=A"},
	{"no cycle", "a/ b/", func() { move("a", "b/a"); move("b/a", "c"); move("b", "c/b") },
		"a/ b/|b/ b/a/|b/ c/|c/ c/b/"},
	{"own entry", "", func() { must(errors.Join(os.Remove("d"), Watch("d"), os.Mkdir("d", 0o755))); syncPath("d") },
		"gone|"},
	{"own entry synced", "", func() {
		must(errors.Join(os.Remove("d"), Watch("d"), os.Mkdir("d", 0o755)))
		syncPath(".")
	}, ""},
	{"failed calls", "a/ a/f=A", func() { _, _ = unix.Rmdir("d/a"), unix.Mkdir("d/a/f", 0o755) }, "a/ a/f=A"},
	{"removed files are released", "f=A", func() {
		must(os.Remove("d/f"))
		must(os.Mkdir("d/a", 0o755))
		for range 10 { // enough for a sweep, which must keep f
			put("d/a/t", "")
			must(os.Remove("d/a/t"))
		}
		syncPath("d/a")
	}, "f=A|a/ f=A|a/|"},
}

// A power loss must produce each outcome that Linux allows, and no other.
func TestOutcomes(t *testing.T) {
	if !traced(t, new(Model)) {
		return
	}
	for _, o := range slices.Concat(contentOutcomes, entryOutcomes) {
		t.Run(o.name, o.check)
	}
}

func (o *outcome) check(t *testing.T) {
	defer func() {
		if err := recover(); err == unix.EOPNOTSUPP || err == unix.EXDEV {
			t.Skip("the file system lacks the call")
		} else if err != nil {
			panic(err)
		}
	}()
	allowed := strings.Split(o.allowed, "|")
	prepare(o.before)
	o.calls()
	whole := picture()
	loss := value(Drop("d"))
	if got := picture(); got != allowed[0] || (loss == Loss{}) != (got == whole) {
		t.Errorf("Drop left %q and reported %+v, want %q", got, loss, allowed[0])
	}
	least, most := uint64(4*len(allowed)), uint64(500)
	if !longtest.Enabled() {
		least, most = 2, 2
	}
	seen := map[string]bool{}
	for seed := uint64(0); seed < least || seed < most && len(seen) < len(allowed); seed++ {
		prepare(o.before)
		o.calls()
		value(Tear("d", seed))
		got := picture()
		if seen[got] = true; !slices.Contains(allowed, got) {
			t.Fatalf("seed %d left %q, want one of %q", seed, got, allowed)
		}
	}
	if longtest.Enabled() && len(seen) < len(allowed) {
		t.Errorf("the seeds left only %q, want each of %q", slices.Sorted(maps.Keys(seen)), allowed)
	}
}
