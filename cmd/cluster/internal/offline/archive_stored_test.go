package offline

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/internal/dev/archivetest"
)

// testdata/archive-1 has version 1 of the format. Its writer was killed once, while a cluster put three values.
const (
	storedHistory = "a/0001-20270103T182044Z/"
	storedRound7  = "round 7, root 4baa7acb1f77ebecf489338f067482d42909de7711ac7e175cddfad9a39e9720"
	storedRound9  = "round 9, root 261d4a8a487e51f247e64b1bacdfa8e181dcdee5f041cc71e7645aa7259700a1"
)

// withStoredArchive returns a site without hosts, in whose working directory the folder a is a copy of that archive.
func withStoredArchive(t *testing.T) *site {
	s := &site{t: t, root: t.TempDir()}
	s.must(os.CopyFS(filepath.Join(s.root, "a"), os.DirFS("testdata/archive-1")))
	t.Chdir(s.root)
	return s
}

func TestStoredArchiveOpens(t *testing.T) {
	s := withStoredArchive(t)
	s.expect(s.run("inspect a"), cli.ExitOK, "cluster 7b3f0868, rounds 3 to 9")
	s.expect(s.run("inspect a --json"), cli.ExitOK, `"ended": "2027-01-03T18:20:50.873`)
	s.expect(s.run("verify a"), cli.ExitOK, `(?s)sound.*sound.*rounds 3 to 9 are valid`)
	s.expect(s.run("replay a"), cli.ExitOK, "6 rounds", "with 1 checkpoints", "every root agrees")
	s.expect(s.run("replay a --to 10"), cli.ExitUndecided, "round 10 was not reached")
	s.expect(s.run("replay a --calls"), cli.ExitOK, `^5 .*blue"\) → created\n7 .*red.*\n9 .*green.*\n3 calls`)

	s.expect(s.intoNew("restore a"), cli.ExitOK, storedRound9, "is verified", "no later call")
	s.expect(s.intoNew("restore "+storedHistory+" --to '2027-01-03 19:20:49 +01'"), cli.ExitOK, storedRound7,
		"left out: 9 .*green")
	s.expect(s.intoNew("import a --to 6 --json"), cli.ExitOK, `"round":6,.*"verified":true,"left_out":\{"round":7,`)
}

func TestArchive_CorruptParts(t *testing.T) {
	s := withStoredArchive(t)
	s.must(os.Truncate(storedHistory+"000000000007-b5414c38.backup", 9000))
	s.expect(s.run("verify a"), cli.ExitBad, "DAMAGED .*0007-")
	s.expect(s.run("replay a"), cli.ExitBad, "0007-.* is corrupt")
	s.expect(s.intoNew("restore a"), cli.ExitOK, storedRound9, "warning: used an older state")

	s.must(os.Truncate(storedHistory+"00000004.rounds", 20))
	for _, command := range []string{"verify", "inspect", "replay --calls"} {
		s.expect(s.run(command+" a"), cli.ExitBad, "00000004.rounds is corrupt")
	}
	s.expect(s.intoNew("restore a"), cli.ExitBad, "ask for round 7")
	s.expect(s.intoNew("restore a --to 7"), cli.ExitOK, storedRound7)
}

func TestArchive_Refusals(t *testing.T) {
	s := withStoredArchive(t)
	const member = "restore a --data new --cluster-id demo --id n1"
	for command, want := range map[string]string{
		member:                                 "the same round",
		member + " --to '2027-01-03 18:20:49'": "the same round",
		"restore a --data new --to 2027-01-03": "a date alone",
		"restore a --data new --to 10":         "rounds 3 to 9",
		"restore - --data new --to 14:03":      "has no log",
		"import a --data new --from x":         "leave out --from",
		"replay a --method put":                "goes with --calls",
		"replay a --calls --from empty":        "name a backup file",
		"replay a --since 5":                   "goes with --calls",
		"replay a --calls --since 8 --to 5":    "is after",
		"replay a --until-changed x":           "no program was built from a Go package",
		"backup x --keep 7d":                   "goes with --follow",
		"backup x --metrics :9190":             "goes with --follow",
		"backup x --follow --max-replay 0":     "positive",
		"backup x --follow --keep 0":           "positive",
		"backup x --follow --stale":            "only committed",
		"backup - --follow":                    "writes a folder",
	} {
		s.expect(s.run(command), cli.ExitFault, want)
	}
}

// The second segment has the rounds 4 and 5, and the later backup is of round 7.
func TestRestoreReadsOnlyTheRoundsThatItNeeds(t *testing.T) {
	s := withStoredArchive(t)
	path := storedHistory + "00000002.rounds"
	data, err := os.ReadFile(path)
	s.must(err)
	data[120] ^= 1
	s.must(os.WriteFile(path, data, 0o600))

	s.expect(s.intoNew("restore a"), cli.ExitOK, storedRound9)
	s.expect(s.intoNew("restore a --to 6"), cli.ExitFault, "00000002.rounds is corrupt", "outside the rounds")
	for _, command := range []string{"verify", "inspect", "replay"} {
		s.expect(s.run(command+" a"), cli.ExitBad, "00000002.rounds is corrupt")
	}
}

func TestRestoreRefusesHistoriesThatContradictEachOther(t *testing.T) {
	s := &site{t: t, root: t.TempDir()}
	dir := s.newPath("archive")
	w := archivetest.OpenWriter(t, dir)
	c, fork := archivetest.New(t, 1), archivetest.New(t, 1)
	c.Begin(w)
	c.Archive(w, 6)
	fork.Round()
	fork.Begin(w)
	fork.Archive(w, 8)

	s.expect(s.intoNew("restore "+dir), cli.ExitFault, `(?s)cannot be ordered.*rounds 2 to 6.*rounds 3 to 8`)
	s.expect(s.intoNew("restore "+dir+" --to 8"), cli.ExitOK, "round 8, root")
}
