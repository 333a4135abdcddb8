package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// clockTick is the unit of times in /proc, 1/USER_HZ.
const clockTick = 10 * time.Millisecond

// stat is a part of /proc/PID/stat.
type stat struct {
	parent int
	// head is the ID and the name of the program, which an exec changes.
	head string
	// started tells apart processes that have had the same ID.
	started string
	// cpu is the user and system time of the process, and of the children that it has waited for.
	cpu time.Duration
}

// listProcesses returns the set of all process IDs.
func listProcesses(proc fs.FS) map[int]bool {
	pids := map[int]bool{}
	entries, _ := fs.ReadDir(proc, ".")
	for _, e := range entries {
		if pid, err := strconv.Atoi(e.Name()); err == nil {
			pids[pid] = true
		}
	}
	return pids
}

// readStats returns the stat of each of the processes that still exists, by its ID.
func readStats(proc fs.FS, pids map[int]bool) map[int]stat {
	// These are positions in proc_pid_stat(5), from the first field after the command's name.
	const ppid, utime, cstime, starttime = 1, 11, 14, 19

	stats := map[int]stat{}
	for pid := range pids {
		text := readFile(proc, pid, "stat")
		head := text[:strings.LastIndexByte(text, ')')+1]
		fields := strings.Fields(text[len(head):])
		if len(fields) <= starttime {
			continue
		}

		s := stat{head: head, started: fields[starttime]}
		s.parent, _ = strconv.Atoi(fields[ppid])
		for _, field := range fields[utime : cstime+1] {
			ticks, _ := strconv.Atoi(field)
			s.cpu += time.Duration(ticks) * clockTick
		}
		stats[pid] = s
	}
	return stats
}

// readFile returns a file of a process, or "" if the process has ended.
func readFile(proc fs.FS, pid int, name string) string {
	text, _ := fs.ReadFile(proc, strconv.Itoa(pid)+"/"+name)
	return string(text)
}

// entryOf returns the entry of a process whose parent has the entry inherited.
func entryOf(proc fs.FS, pid int, inherited string) string {
	env := map[string]string{}
	for variable := range strings.SplitSeq(readFile(proc, pid, "environ"), "\x00") {
		name, value, _ := strings.Cut(variable, "=")
		env[name] = value
	}
	if script := env["LOCKSTEP_SCRIPT"]; script != "" {
		return script
	}

	// A test binary that a test has built belongs to that test.
	program, _, _ := strings.Cut(readFile(proc, pid, "cmdline"), "\x00")
	if inherited == noTest && strings.HasSuffix(program, ".test") && env["PWD"] != "" {
		return packagePath(env["PWD"]) // go test sets it, and it stays if the test changes its directory
	}
	return inherited
}

// packagePath returns the path of dir in its checkout. Some jobs run in a copy of ours.
func packagePath(dir string) string {
	for root := dir; root != filepath.Dir(root); root = filepath.Dir(root) {
		if _, err := os.Stat(filepath.Join(root, ".ci")); err == nil {
			return "." + strings.TrimPrefix(dir, root)
		}
	}
	return dir
}
