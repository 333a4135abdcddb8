package testbinary

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
)

// Flags returns the flags of the test binary, which was started in dir. unknown names those that it may have been
// built with although they cannot be found.
func Flags(dir string) (f gobuild.Flags, unknown []string) {
	if pid, flags := goTest(); pid != 0 {
		if dir := workingDir(pid); dir != "" {
			return gobuild.Flags{Args: flags, Dir: dir}, nil
		}
	}

	info, ok := debug.ReadBuildInfo()
	if !ok {
		return gobuild.Flags{Dir: dir}, []string{"-tags", "-ldflags", "-overlay", "-modfile", "-mod"}
	}
	f, unknown = recorded(info.Settings)
	f.Dir = dir
	return f, unknown
}

// recorded returns the flags that a binary has recorded.
func recorded(settings []debug.BuildSetting) (f gobuild.Flags, unknown []string) {
	unknown = []string{"-overlay", "-modfile", "-mod"}
	for _, s := range settings {
		switch {
		case s.Key == "-trimpath":
			unknown = append(unknown, "-ldflags")
		case s.Key == "GOEXPERIMENT":
			f.Experiment = s.Value
		case strings.HasPrefix(s.Key, "-") && slices.Contains(followed, s.Key[1:]):
			f.Args = append(f.Args, s.Key+"="+s.Value)
		}
	}
	return f, unknown
}

// temporaryBinary matches the path at which go test links a binary.
var temporaryBinary = regexp.MustCompile(`/go-build\d+/b\d+/[^/]+$`)

// goTest returns the process of the go test that has built this binary, and its followed flags. pid is 0 for none.
func goTest() (pid int, flags []string) {
	// With -exec, other processes stand between the two. But a binary from elsewhere was not built by a go test that
	// merely is among its ancestors.
	self, _ := os.Executable() // without it, only the parent is asked
	for pid := os.Getppid(); pid > 0; pid = parentOf(pid) {
		line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)) // an unreadable one is no go test
		if flags, ok := parseGoTest(strings.Split(strings.TrimSuffix(string(line), "\x00"), "\x00")); ok {
			return pid, flags
		}
		if !temporaryBinary.MatchString(self) {
			break
		}
	}
	return 0, nil
}

// parentOf returns the parent of a process, or 0.
func parentOf(pid int) int {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, rest, _ := strings.Cut(string(status), "\nPPid:")
	number, _, _ := strings.Cut(rest, "\n")
	parent, _ := strconv.Atoi(strings.TrimSpace(number))
	return parent
}

// workingDir returns the working directory of a process, or "". Like os.Getwd it prefers $PWD, which may lead through
// symbolic links: an overlay matches files by the spelling of their paths.
func workingDir(pid int) string {
	dir, _ := os.Readlink(fmt.Sprintf("/proc/%d/cwd", pid))
	env, _ := os.ReadFile(fmt.Sprintf("/proc/%d/environ", pid))
	for variable := range strings.SplitSeq(string(env), "\x00") {
		if pwd, ok := strings.CutPrefix(variable, "PWD="); ok && filepath.IsAbs(pwd) {
			if resolved, err := filepath.EvalSymlinks(pwd); err == nil && resolved == dir {
				return pwd
			}
		}
	}
	return dir
}

var (
	// followed are the flags that can change the program.
	followed = []string{"tags", "ldflags", "gcflags", "toolexec", "overlay", "modfile", "mod"}
	// skipped are the other flags of go test whose value may look like a flag.
	skipped = []string{"asmflags", "gccgoflags", "exec", "run", "skip", "bench", "fuzz", "list"}
)

// parseGoTest returns the followed flags of a command line, each as -name=value. ok is false unless it is a go test.
func parseGoTest(line []string) (flags []string, ok bool) {
	if !strings.HasPrefix(filepath.Base(line[0]), "go") {
		return nil, false
	}
	for i := 1; i < len(line) && !slices.Contains([]string{"-args", "--args", "--"}, line[i]); i++ {
		if !strings.HasPrefix(line[i], "-") {
			if !ok && line[i] != "test" {
				return nil, false
			}
			ok = true
			continue
		}

		name, value, joined := strings.Cut(strings.TrimLeft(line[i], "-"), "=")
		takesValue := name == "C" || slices.Contains(followed, name) || slices.Contains(skipped, name)
		if takesValue && !joined && i+1 < len(line) {
			i++
			value = line[i]
		}
		if slices.Contains(followed, name) {
			flags = append(flags, "-"+name+"="+value)
		}
	}
	return flags, ok
}
