package testbinary

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/internal/host/buildid"
	"github.com/lockstep-raft/lockstep/internal/host/filestamp"
)

// Lockstep returns a text that changes whenever Lockstep's code in the test binary does, or "" if there is none. A
// version number would not do, since a module may be replaced by a folder.
//
// Under go test, the text outlasts edits of the user's code. Otherwise it identifies the whole binary.
func Lockstep() string {
	_, self, _, _ := runtime.Caller(0) // under -trimpath, this is an import path
	if pid, _ := goTest(); pid != 0 && filepath.IsAbs(self) {
		root := filepath.Join(self, "../../../..")
		if stamp := stampSource(root, startOf(pid)); stamp != "" {
			return stamp + libraries()
		}
	}

	if id := buildid.String(); buildid.IsRunning(id) {
		return id
	}
	return ""
}

// stampSource returns a hash of the stamps of a module's source. It returns "" if any has changed since the compiler
// may have read it: the binary would have the older code.
func stampSource(root string, compiled time.Time) string {
	h := sha256.New()
	err := filepath.WalkDir(root+"/", func(path string, e fs.DirEntry, err error) error { // root may be a symbolic link
		switch {
		case err != nil:
			return err
		case e.IsDir() && path != root+"/" && (e.Name() == "testdata" || e.Name()[0] == '.'):
			return fs.SkipDir
		case e.IsDir() || strings.HasSuffix(path, "_test.go"):
			return nil
		}

		changed := filestamp.Changed(path)
		if changed.After(compiled) {
			return errors.New("it is newer")
		}
		fmt.Fprintln(h, path, changed.UnixNano())
		return nil
	})
	if err != nil {
		return ""
	}
	return fmt.Sprintf("%x", h.Sum(nil))
}

// libraries lists the versions of Go and of the modules in the binary.
func libraries() string {
	text := " " + runtime.Version()
	if info, ok := debug.ReadBuildInfo(); ok {
		text += (&debug.BuildInfo{Deps: info.Deps}).String()
	}
	return text
}

// startOf returns a time shortly before a process began, or the zero time.
func startOf(pid int) time.Time {
	const ticksPerSecond, startField = 100, 19 // see proc_pid_stat(5); the fields count from the state
	now := time.Now()
	uptime, _ := os.ReadFile("/proc/uptime") // an unreadable file fails to parse
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	_, rest, _ := strings.CutLast(string(stat), ")")

	var up, start float64
	fields := strings.Fields(rest)
	if len(fields) <= startField {
		return time.Time{}
	}
	if _, err := fmt.Sscan(fields[startField]+" "+string(uptime), &start, &up); err != nil {
		return time.Time{}
	}

	age := time.Duration((up - start/ticksPerSecond) * float64(time.Second))
	return now.Add(-age - filestamp.LongestTick)
}
