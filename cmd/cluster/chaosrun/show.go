package chaosrun

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/sim"
)

// The values of --show, and their files in the report directory.
const (
	showLogs     = "logs"
	showMessages = "messages"
	showCanister = "canister="

	shownLogs      = "replicas.log"
	shownMessages  = "messages.log"
	shownCanisters = "canisters.log"
)

// ShowState is the value of --show that allows a report to hold the state of --data. It is no trace, and is not for
// Config.Show.
const ShowState = "state"

// ValidateShow validates the values of --show.
func ValidateShow(show []string) error {
	for _, what := range show {
		name, canister := strings.CutPrefix(what, showCanister)
		if canister && name != "" && !strings.ContainsAny(name, "/ ") || what == showLogs || what == showMessages {
			continue
		}
		return fmt.Errorf("--show %q: use logs, messages or canister=NAME, or state", what)
	}
	return nil
}

// addTraces tells the simulation j to write the traces in show to the report directory dir.
func addTraces(j *sim.Job, dir string, show []string) {
	for _, what := range show {
		switch what {
		case showLogs:
			j.Logs = filepath.Join(dir, shownLogs)
		case showMessages:
			j.Messages = filepath.Join(dir, shownMessages)
		default:
			j.Canisters = filepath.Join(dir, shownCanisters)
		}
	}
}

// finishTraces returns the paths of the traces in show. The simulation logs all canisters to one file, which
// finishTraces replaces by a file for each canister that show names.
func finishTraces(dir string, show []string) (paths []string, err error) {
	all, picked := filepath.Join(dir, shownCanisters), false
	for _, what := range show {
		path := filepath.Join(dir, strings.ReplaceAll(what, "=", "-")+".log")
		if name, ok := strings.CutPrefix(what, showCanister); ok {
			err, picked = errors.Join(err, pickCanister(all, path, name)), true
		} else if what == showLogs {
			path = filepath.Join(dir, shownLogs)
		}
		if _, missing := os.Stat(path); missing == nil {
			paths = append(paths, path)
		}
	}
	if picked {
		err = errors.Join(err, os.Remove(all))
	}
	return paths, err
}

// pickCanister copies the log lines of the named canister to a new file. It fails if there are none. The name cannot be
// validated before the run, because messages can create canisters.
func pickCanister(from, to, name string) (err error) {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.Create(to)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, out.Close()) }()
	w := bufio.NewWriter(out)
	seen := map[string]bool{}
	for r := bufio.NewReader(in); ; {
		line, err := r.ReadString('\n')
		if words := strings.SplitN(line, " ", 4); len(words) == 4 {
			if seen[words[2]] = true; words[2] == name {
				_, _ = w.WriteString(line) // Flush reports the error
			}
		}
		if errors.Is(err, io.EOF) && !seen[name] {
			others := cmp.Or(strings.Join(slices.Sorted(maps.Keys(seen)), ", "), "none")
			return errors.Join(fmt.Errorf("--show canister=%s: no message of this run went to that canister; "+
				"those that got some: %s", name, others), os.Remove(to))
		}
		if errors.Is(err, io.EOF) {
			return w.Flush()
		}
		if err != nil {
			return err
		}
	}
}
