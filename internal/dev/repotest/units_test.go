package repotest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/facility"
)

// With DynamicUser, the folders that the manual names would only be links.
func TestUnitsHaveUsers(t *testing.T) {
	for _, name := range []string{"lockstep", "lockstep-archive"} {
		unit, err := os.ReadFile("packaging/" + name + "@.service")
		if err != nil {
			t.Fatal(err)
		}
		text := string(unit)
		if strings.Contains(text, "\nDynamicUser=") || !strings.Contains(text, "\nUser="+name+"\n") {
			t.Errorf("%s does not run as its own user", name)
		}
	}
}

func TestUnitsMoveTheirData(t *testing.T) {
	script, err := filepath.Abs("packaging/move-data")
	if err != nil {
		t.Fatal(err)
	}
	const (
		prelude = `old=private/lockstep/n1 new=lockstep/n1
			move() { "$0" "$PWD" lockstep:n1; }
			refuses() { move 2>err && exit 1; grep "$1" err; }
			link() { ln -s ../$old $new; }
			mkdir -p $old lockstep; echo data >$old/log; ln $old/log $old/link; touch $old/lock
		`
		moved = `
			[ ! -L $new ]; [ $(cat $new/log) = data ]; [ $new/log -ef $new/link ]; [ -z "$(ls private/lockstep)" ]`
		disk = "mount -t tmpfs disk "
	)
	for name, story := range map[string]string{
		"one disk":            `link; move; move` + moved,
		"disk on the parent":  disk + `lockstep; link; move; move` + moved,
		"disk on the folder":  `mkdir $new; ` + disk + `$new; mkdir $new/lost+found; move` + moved,
		"interrupted copy":    `mkdir $new; echo da >$new/log; touch $old~copying; move` + moved,
		"full disk":           disk + `-o nr_inodes=3 lockstep; link; refuses "No space"; [ $(cat $old/log) = data ]`,
		"data in both places": `mkdir $new; echo other >$new/log; refuses both; [ $(cat $new/log) = other ]`,
		"in use":              `link; exec 9<$old/lock; flock 9; refuses "in use"; [ -L $new ]`,
		"nothing to move":     `rm -r private; move; [ ! -e $new ]`,
	} {
		t.Run(name, func(t *testing.T) {
			args := []string{"sh", "-ecx", prelude + story, script}
			if strings.Contains(story, disk) {
				args = append([]string{"unshare", "--map-root-user", "--mount"}, args...)
				if err := exec.Command(args[0], args[1], args[2], "true").Run(); err != nil {
					facility.Skip(t, err, facility.Namespaces)
				}
			}

			c := exec.Command(args[0], args[1:]...)
			c.Dir = t.TempDir()
			if out, err := c.CombinedOutput(); err != nil {
				t.Errorf("%v\n%s", err, out)
			}
		})
	}
}
