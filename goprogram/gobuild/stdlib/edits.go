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

// addedFiles has the files for each of editedPackages, whose names begin with its own. Each function and variable in
// them needs a linkname. Without it, the compiler would give it a number, and shift those of types in the export data.
//
//go:embed added/*.txt
var addedFiles embed.FS

var editedPackages = []string{"runtime", "internal/runtime/maps", "crypto/internal/sysrand", "math/rand", "testing"}

// addedPrefix sorts after a package's own files, so their declarations and imports keep their order in the export data.
const addedPrefix = "zz_lockstep_"

// placeholders gives the added files the constants of this package.
var placeholders = strings.NewReplacer("FIXED_SEEDS_VARIABLE", FixedSeedsVariable,
	"OTHER_INIT_VARIABLE", OtherInitVariable, "RECORDED_TEST_VARIABLE", RecordedTestVariable, "VARIES_LINE", VariesLine)

// edit changes a file below GOROOT/src at an anchor, which must occur exactly once. Without a change, it only verifies
// a declaration on which the added files rely.
type edit struct {
	file, anchor string
	// suffix is inserted after the anchor, and replacement takes its place. Neither has a newline.
	suffix, replacement string
}

var edits = []edit{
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

	{file: "runtime/rand.go", anchor: `"internal/goarch"`, suffix: `; "internal/runtime/sys"`},
	{file: "runtime/rand.go", anchor: "func rand() uint64 {",
		suffix: "if lockstepHooks.fixesSeeds && lockstepMayCall() { " +
			"if x, ok := lockstepCallRand(sys.GetCallerPC()); ok { return x } };"},
	{file: "crypto/internal/sysrand/rand.go", anchor: "func Read(b []byte) {",
		suffix: "if lockstepFill(b) { return };"},

	// The runtime chooses the keys of its hash functions after randinit, and before the first mrandinit.
	{file: "runtime/rand.go", anchor: "func randinit() {", suffix: "lockstepInit();"},
	{file: "runtime/rand.go", anchor: "func bootstrapRand() uint64 {",
		suffix: "if lockstepKey != 0 { return lockstepNextKey() };"},
	{file: "runtime/rand.go", anchor: "func mrandinit(mp *m) {", suffix: "lockstepKey = 0;"},
	{file: "runtime/rand.go", anchor: "func maps_rand() uint64 {",
		suffix: "if lockstepHooks.fixesSeeds { return lockstepSeed };"},
	{file: "internal/runtime/maps/table.go", anchor: "it.entryOffset = rand()",
		replacement: "entryOffset, dirOffset := lockstepStart(typ, m); it.entryOffset = entryOffset"},
	{file: "internal/runtime/maps/table.go", anchor: "it.dirOffset = rand()", replacement: "it.dirOffset = dirOffset"},

	{file: "runtime/proc.go", anchor: "func sync_runtime_procPin() int {",
		suffix: "if lockstepBeforePin != nil { lockstepBeforePin() };"},

	{file: "testing/testing.go", anchor: "func (c *common) TempDir() string {",
		suffix: "if lockstepTempDir != nil { return lockstepTempDir() };"},
	{file: "testing/testing.go", anchor: "t.parent.sub = append(t.parent.sub, t)",
		suffix: "; turn := lockstepQueue(t)"},
	{file: "testing/testing.go", anchor: "<-t.parent.barrier", suffix: "; <-turn"},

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
