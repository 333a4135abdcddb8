package stdlib

import (
	"bytes"
	"embed"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// addedFiles has the new files of the editedPackages. A file's name begins with the last element of its package's path.
// Each function and variable in them needs a go:linkname. Without one, the compiler would give the symbol a number, and
// so shift the numbers of types in the export data.
//
//go:embed added/*.txt
var addedFiles embed.FS

// editedPackages has the import paths of the packages that get added files.
var editedPackages = []string{"runtime", "internal/runtime/maps", "crypto/internal/sysrand", "math/rand", "testing"}

// addedPrefix begins the names of the added files. It sorts after a package's own files, so their declarations and
// imports keep their order in the export data.
const addedPrefix = "zz_lockstep_"

// placeholders replaces words in the added files with constants of this package, which those files cannot import.
var placeholders = strings.NewReplacer("FIXED_SEEDS_VARIABLE", FixedSeedsVariable,
	"OTHER_INIT_VARIABLE", OtherInitVariable, "RECORDED_TEST_VARIABLE", RecordedTestVariable, "VARIES_LINE", VariesLine)

// edit changes a file below GOROOT/src at an anchor, which must occur exactly once. An edit with neither suffix nor
// replacement only verifies a declaration on which the added files rely.
type edit struct {
	// file is the slash path below GOROOT/src.
	file string
	// anchor is the text to find.
	anchor string
	// suffix is inserted after the anchor. It has no newline, so that line numbers stay.
	suffix string
	// replacement takes the place of the anchor. It has no newline either.
	replacement string
}

var edits = []edit{
	// These edits hook the clock, sleeps and timers.
	{file: "runtime/time.go", anchor: "return time_now()", replacement: "return lockstepNow()"},
	// Since and Until call Now if they are in a bubble of package synctest. Otherwise they may read the timers' clock.
	{file: "runtime/time.go", anchor: "func time_runtimeIsBubbled() bool {",
		suffix: "if lockstepEntered() { return true };"},
	{file: "runtime/time.go", anchor: "func timeSleep(ns int64) {", suffix: "lockstepRead(lockstepReadSleep, ns);"},
	{file: "runtime/time.go", anchor: "func (t *timer) unlockAndRun(now int64, bubble *synctestBubble) {",
		suffix: "if lockstepIsRecorded() { lockstepTimerFires(t) };"},
	// The first call initializes time.startNano.
	{file: "runtime/time.go", anchor: "func time_runtimeNano() int64 {",
		suffix: "if lockstepStartNano == 0 { lockstepStartNano = nanotime(); return lockstepStartNano + 1 };"},

	// These edits hook random numbers. The caller's address shows what a number of the runtime is for.
	{file: "runtime/rand.go", anchor: `"internal/goarch"`, suffix: `; "internal/runtime/sys"`},
	{file: "runtime/rand.go", anchor: "func rand() uint64 {",
		suffix: "if lockstepHooks.fixesSeeds && lockstepMayCall() { " +
			"if x, ok := lockstepCallRand(sys.GetCallerPC()); ok { return x } };"},
	{file: "crypto/internal/sysrand/rand.go", anchor: "func Read(b []byte) {",
		suffix: "if lockstepFill(b) { return };"},

	// These edits fix the seeds of maps, and hook the start of a range. The runtime chooses the keys of its hash
	// functions after randinit, and before the first mrandinit.
	{file: "runtime/rand.go", anchor: "func randinit() {", suffix: "lockstepInit();"},
	{file: "runtime/rand.go", anchor: "func bootstrapRand() uint64 {",
		suffix: "if lockstepKey != 0 { return lockstepNextKey() };"},
	{file: "runtime/rand.go", anchor: "func mrandinit(mp *m) {", suffix: "lockstepKey = 0;"},
	{file: "runtime/rand.go", anchor: "func maps_rand() uint64 {",
		suffix: "if lockstepHooks.fixesSeeds { return lockstepSeed };"},
	{file: "internal/runtime/maps/table.go", anchor: "it.entryOffset = rand()",
		replacement: "entryOffset, dirOffset := lockstepStart(typ, m); it.entryOffset = entryOffset"},
	{file: "internal/runtime/maps/table.go", anchor: "it.dirOffset = rand()", replacement: "it.dirOffset = dirOffset"},

	// Each Get and Put of a sync.Pool pins its goroutine, so this hook can empty the pools.
	{file: "runtime/proc.go", anchor: "func sync_runtime_procPin() int {",
		suffix: "if lockstepBeforePin != nil { lockstepBeforePin() };"},

	// These edits hook TempDir, and run the parallel subtests of a recorded test one after another.
	{file: "testing/testing.go", anchor: "func (c *common) TempDir() string {",
		suffix: "if lockstepTempDir != nil { return lockstepTempDir() };"},
	{file: "testing/testing.go", anchor: "t.parent.sub = append(t.parent.sub, t)",
		suffix: "; turn := lockstepQueue(t)"},
	{file: "testing/testing.go", anchor: "<-t.parent.barrier", suffix: "; <-turn"},

	// These entries change nothing. They verify declarations that the added files or package sources rely on.
	{file: "runtime/runtime2.go", anchor: "\tnocgocallback "},
	{file: "sync/pool.go", anchor: "\toldPools, allPools = allPools, nil\n"},
	{file: "time/time.go", anchor: "var startNano int64 = runtimeNano() - 1\n"},
	{file: "math/rand/rand.go", anchor: "var globalRandGenerator atomic.Pointer[Rand]\n"},
}

// editedFiles returns the edited and added files of the standard library, by their slash paths in goroot.
func editedFiles(goroot, version string) (map[string][]byte, error) {
	if err := checkVersion(version); err != nil {
		return nil, err
	}

	files := map[string][]byte{}
	for _, e := range edits {
		if err := e.apply(files, goroot); err != nil {
			return nil, err
		}
	}

	for _, pkg := range editedPackages {
		names, _ := fs.Glob(addedFiles, "added/"+path.Base(pkg)+"*.txt") // the pattern is valid
		for _, name := range names {
			text, err := addedFiles.ReadFile(name)
			if err != nil {
				return nil, err
			}
			added := addedPrefix + strings.TrimSuffix(path.Base(name), ".txt") + ".go"
			files[path.Join("src", pkg, added)] = []byte(placeholders.Replace(string(text)))
		}
	}
	return files, nil
}

// apply stores the edited file in files, on top of earlier edits.
func (e edit) apply(files map[string][]byte, goroot string) error {
	name := path.Join("src", e.file)
	text, edited := files[name]
	if !edited {
		var err error
		if text, err = os.ReadFile(filepath.Join(goroot, name)); err != nil {
			return err
		}
	}
	if n := bytes.Count(text, []byte(e.anchor)); n != 1 {
		return fmt.Errorf("%s has %q %d times, not once", e.file, e.anchor, n)
	}

	switch {
	case e.suffix != "":
		files[name] = bytes.Replace(text, []byte(e.anchor), []byte(e.anchor+e.suffix), 1)
	case e.replacement != "":
		files[name] = bytes.Replace(text, []byte(e.anchor), []byte(e.replacement), 1)
	}
	return nil
}
