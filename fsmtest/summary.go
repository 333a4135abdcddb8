package fsmtest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/internal/text/plural"
)

// summary returns the log message that says what was tested and what was skipped. lists is the number of command lists
// that ran, out of wanted.
func (rn *runner) summary(lists, wanted int, seconds float64) string {
	text := fmt.Sprintf("tested %s of commands in %.2f s: %s, snapshots of up to %s",
		plural.Of(lists, "list"), seconds,
		plural.Of(rn.coverage.commands, "command"), plural.Of(rn.coverage.largestSnapshot, "byte"))
	if rn.failed {
		return text
	}
	if lists < wanted {
		text += fmt.Sprintf("\nskipped for time: %d of %d lists; Options.Seeds lifts that limit", wanted-lists, wanted)
	}
	if rn.coverage.longestList < rn.Commands {
		text += fmt.Sprintf("\nskipped: the longest list had %s, not %d; every fourth seed from seed 3 on has that many",
			plural.Of(rn.coverage.longestList, "command"), rn.Commands)
	}
	return text + rn.skipped()
}

// skipped returns the lines of the summary that name the state that was not compared. Each begins with a newline.
func (rn *runner) skipped() (text string) {
	skipped := rn.survey.Skipped
	if rn.usesFiles && !rn.survey.Database || rn.survey.Files {
		skipped = append(skipped[:len(skipped):len(skipped)], "files")
	}
	if len(skipped) > 0 && rn.State == nil {
		text += "\nskipped in memory, and seen only through snapshots and answers: " + strings.Join(skipped, ", ")
	}
	if len(rn.survey.Local) > 0 {
		text += "\nskipped in memory, as local to a process: " + strings.Join(rn.survey.Local, ", ")
	}
	if rn.usesFiles && rn.Open == nil {
		text += "\nskipped: restarts on the machine's own disk, which need Options.Open"
	}
	return text
}

// findUnread records in s.unread the SQLite tables in images that could not be read. They deserve a note because two
// such tables compare equal, whatever they hold.
func (s *coverage) findUnread(images ...*image.Image) {
	visited := map[*image.Image]bool{}
	for len(images) > 0 {
		m := images[len(images)-1]
		if images = images[:len(images)-1]; m == nil || visited[m] {
			continue
		}
		visited[m] = true
		for _, p := range m.Parts {
			if p.IsUnreadTable() {
				s.unread[strings.TrimPrefix(p.Name, ".")] = p.Text
			} else if len(p.Parts) > 0 {
				images = append(images, p.Image)
			}
		}
	}
}

func (rn *runner) reportUnread() {
	rn.t.Helper()
	var lines []string
	for name, text := range rn.coverage.unread {
		lines = append(lines, fmt.Sprintf("\n    table %q: %s", name, text))
	}
	if slices.Sort(lines); len(lines) > 0 {
		rn.logOrFail("these tables could not be read, and are seen only through snapshots and answers. "+
			"Options.State can return their rows."+strings.Join(lines, ""), true)
	}
}
