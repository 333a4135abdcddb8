package offline

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
)

func TestTempHoldsMore(t *testing.T) {
	for _, c := range []struct {
		name              string
		temp, destination disk
		copies            int
		want              bool
	}{
		{name: "small TMPDIR", temp: disk{1, 10}, destination: disk{2, 1000}, copies: 3},
		{name: "one disk", temp: disk{1, 1000}, destination: disk{1, 1000}, copies: 3},
		{name: "no TMPDIR", destination: disk{2, 0}, copies: 1},
		{name: "only the result fits the destination", temp: disk{1, 90}, destination: disk{2, 100}, copies: 1, want: true},
		{name: "only three results fit", temp: disk{1, 30}, destination: disk{2, 100}, copies: 3, want: true},
	} {
		if got := tempHoldsMore(c.temp, c.destination, c.copies); got != c.want {
			t.Errorf("%s: got %v", c.name, got)
		}
	}
}

// A TMPDIR that does not exist stands for one without room.
func TestCommandsWithADestinationNeedNoTMPDIR(t *testing.T) {
	scenario(t, func(s *site) {
		backup := s.succeeds(s.ask("backup -")).stdout
		s.mustWrite(3)
		s.stop(s.members...)
		s.start("n1")
		s.must(os.Setenv("TMPDIR", s.newPath("missing"))) // atSite restores it
		const one = " --cluster-id demo --id n1"
		cut, replica := backup[:len(backup)/2], s.hosts["n2"].dir
		for _, c := range []struct {
			// command lacks its last word, the path to, which lies below an empty directory.
			name, stdin, command, to string
			code                     int
			left                     []string
		}{
			{name: "new directory", stdin: backup, command: "restore -" + one + " --data ", to: "a/b", left: []string{"a"}},
			{name: "mount point", stdin: backup, command: "restore -" + one + " --data ",
				left: []string{"checkpoints", "node.json"}},
			{name: "cluster in a mount point", stdin: backup, command: "restore - --nodes 1 --data ",
				left: []string{"cluster.json", "lock", "n1"}},
			{name: "log", command: "import " + replica + one + " --data ", to: "a", left: []string{"a"}},
			{name: "backup with the log", command: "backup --stale --node " + peer("n1").HTTP + " ", to: "a",
				left: []string{"a"}},
			{name: "cut backup", stdin: cut, command: "restore - --data ", to: "a/b", code: cli.ExitBad},
			{name: "cut backup, mount point", stdin: cut, command: "restore - --data ", code: cli.ExitBad},
			{name: "corrupt checkpoint, mount point", command: "import " + s.corruptCheckpoint(replica) + " --data ",
				code: cli.ExitBad},
		} {
			dir := s.newPath("disk")
			s.must(os.Mkdir(dir, 0o755))
			o := s.runWith(c.stdin, c.command+filepath.Join(dir, c.to))
			entries, err := os.ReadDir(dir)
			s.must(err)
			var left []string
			for _, e := range entries {
				left = append(left, e.Name())
			}
			if o.code != c.code || !slices.Equal(left, c.left) {
				s.t.Errorf("%s: exit code %d, left %q; want %d and %q\n%s", c.name, o.code, left, c.code, c.left, o.stderr)
			}
		}
	})
}

// corruptCheckpoint returns a checkpoint with corrupt pages that has the state of a stopped replica.
func (s *site) corruptCheckpoint(replica string) string {
	dir := s.newPath("data")
	s.succeeds(s.run("import " + replica + " --cluster-id demo --id n1 --data " + dir))
	folderEdits["corrupt-pages"](s, dir)
	return s.newestIn(dir)
}
