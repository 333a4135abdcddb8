package offline

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/node"
)

// source is what a cluster can be restored or imported from.
type source struct {
	command string // without the flags of a member
	want    writes
}

// operator is what the operator remembers.
type operator struct {
	backups []source
	// cluster counts restores and imports. origin and founders are those of the last one.
	cluster  int
	origin   source
	founders []string
	// attic holds the folders of earlier clusters, by host.
	attic map[string]folder
	// restoredAgain is set while a member that was restored once more may not have joined. A majority of those would
	// be a restore.
	restoredAgain bool
	// rolledBack is set from the return of an older copy of a folder until heal. Only then may writes be lost.
	rolledBack bool
}

func (s *site) backup() source {
	path := s.newPath("backup")
	s.succeeds(s.ask("backup " + path))
	s.backups = append(s.backups, source{"restore " + path, maps.Clone(s.want)})
	return s.backups[len(s.backups)-1]
}

// staleBackup backs up one replica of a cluster that was killed.
func (s *site) staleBackup(id string) source {
	s.stop(s.members...)
	s.start(id)
	path := s.newPath("backup")
	s.succeeds(s.run(fmt.Sprintf("backup --stale --node %s %s", peer(id).HTTP, path)))
	s.backups = append(s.backups, source{"restore " + path, maps.Clone(s.want)})
	return s.backups[len(s.backups)-1]
}

// replaceFolder stops a host and gives it another folder.
func (s *site) replaceFolder(id string, f folder) {
	s.stop(id)
	s.logf("%s gets %s, of cluster %d", id, f.dir, f.cluster)
	s.hosts[id].folder, s.holders = f, except(s.holders, id)
}

func (s *site) wipe(id string) { s.replaceFolder(id, s.emptyFolder()) }

func (s *site) deleteLog(id string) {
	s.replaceFolder(id, s.hosts[id].folder)
	s.logf("delete raft.db of %s", id)
	s.must(os.RemoveAll(filepath.Join(s.hosts[id].dir, "raft.db")))
}

// restoreMember gives a host a folder from the source of the current cluster.
func (s *site) restoreMember(id string) {
	f := folder{s.newPath("data"), s.founders, s.cluster}
	line := fmt.Sprintf("%s --data %s --cluster-id demo --id %s", s.origin.command, f.dir, id)
	for _, other := range except(s.founders, id) {
		line += " --member " + other
	}
	s.succeeds(s.run(line))
	s.replaceFolder(id, f)
}

// restore begins a new cluster on a majority of the hosts. The others stay stopped, with the folders that they have.
func (s *site) restore(from source, on ...string) {
	s.stop(s.members...)
	s.attic = map[string]folder{}
	for _, id := range on {
		s.attic[id] = s.hosts[id].folder
	}
	s.cluster++
	s.origin, s.founders, s.want = from, s.members, maps.Clone(from.want)
	for _, id := range on {
		s.restoreMember(id)
	}
	s.start(on...)
	s.mustWrite(1)
	for len(s.holders) < len(on) {
		s.mustWrite(1)
	}
	s.restoredAgain = false
}

// The advice of cluster status.
var (
	adviceReplace = regexp.MustCompile(`(?m)^Replace (n\d): stop it`)
	adviceStop    = regexp.MustCompile(`(?m)^Stop (n\d): `)
	adviceImport  = regexp.MustCompile(
		`(?m)^The (?:most data is in \S+|majority's newest log is that) of (n\d),.*\n((?:  cluster import .*\n)+)`)
	adviceLost    = regexp.MustCompile(`COMMITTED ENTRIES WERE LOST.* kept in (\S+)`)
	adviceDiverge = regexp.MustCompile(`(?m)^(n\d) HAS DIVERGED`)
	importFlags   = regexp.MustCompile(`cluster (import .* --data ('[^']*'|\S+) .* --id (n\d).*)`)
)

// heal starts all members, follows the advice of cluster status until it exits with 0, and compares the state with the
// ledger.
func (s *site) heal() {
	s.t.Helper()
	s.start(s.shuffled(s.members)...)
	reported, patience := false, 1+s.rand.IntN(4)
	for looks := 1; ; looks++ {
		o := s.ask("status --wait=1s")
		if o.code == cli.ExitOK {
			break
		}
		s.logf("%s", o.stdout)
		if o.code == cli.ExitBad && !s.rolledBack || looks > 40 {
			s.t.Fatalf("the cluster does not recover:\n%s", o.stdout)
		}
		reported = reported || o.code == cli.ExitBad && adviceLost.MatchString(o.stdout)
		s.follow(o.stdout, looks%patience == 0)
		time.Sleep(time.Second)
	}
	counts := s.read()
	if counts == nil {
		s.t.Fatal("status exits with 0, and the ledger cannot be read")
	}
	for _, number := range s.compare(counts) {
		if !reported {
			s.t.Fatalf("the acknowledged write %d is lost, and status exits with 0", number)
		}
		s.want[number] = optional
	}
	if s.rolledBack {
		s.sessions, s.issued = nil, map[uint64]bool{} // the lost entries may have opened some
	}
	s.holders, s.rolledBack, s.restoredAgain = s.members, false, false
}

// follow does what the output of cluster status advises. The operator rebuilds a cluster only when impatient, and
// knows which cluster to keep only if the advice leaves a choice.
func (s *site) follow(status string, impatient bool) {
	for _, lost := range adviceLost.FindAllStringSubmatch(status, -1) {
		s.must(os.Rename(lost[1], s.newPath("lost")))
	}
	replace, imports := adviceReplace.FindAllStringSubmatch(status, -1), adviceImport.FindAllStringSubmatch(status, -1)
	if len(imports) > 1 || len(imports) > 0 && replace != nil {
		imports = slices.DeleteFunc(imports, func(advice []string) bool { return !s.sameAsHolder(advice[1]) })
	}
	if len(imports) > 0 {
		if impatient {
			s.rebuild(imports[0][2])
		}
		return
	}
	for _, advice := range adviceStop.FindAllStringSubmatch(status, -1) {
		s.stop(advice[1])
	}
	for _, advice := range append(replace, adviceDiverge.FindAllStringSubmatch(status, 1)...) {
		if slices.Contains(s.members, advice[1]) {
			s.wipe(advice[1])
			s.start(advice[1])
		}
	}
}

// sameAsHolder reports whether a host is in the cluster that has acknowledged the writes.
func (s *site) sameAsHolder(id string) bool {
	status := func(id string) node.StatusReport { return s.hosts[id].node.Status() }
	return slices.ContainsFunc(s.holders, func(holder string) bool {
		return status(holder).Identity == status(id).Identity
	})
}

// rebuild types the import commands of the advice.
func (s *site) rebuild(commands string) {
	s.stop(s.members...)
	s.cluster++
	s.founders = nil // the source may change from now on
	for _, command := range importFlags.FindAllStringSubmatch(commands, -1) {
		s.succeeds(s.run(command[1]))
		s.replaceFolder(command[3], folder{shellWords(command[2])[0], s.members, s.cluster})
	}
	s.holders = s.members
	s.start(s.members...)
}

// changeMembers adds, removes or replaces a member of a healthy cluster.
func (s *site) changeMembers() {
	old := pick(s, s.members)
	fresh := except([]string{"n1", "n2", "n3", "n4", "n5"}, s.members...)
	switch {
	case len(fresh) > 0 && s.oneIn(2):
		id := pick(s, fresh)
		s.succeeds(s.ask(fmt.Sprintf("member add %s=%s,%s", id, peer(id).Raft, peer(id).HTTP)))
		s.members = slices.Sorted(strings.FieldsSeq(strings.Join(s.members, " ") + " " + id))
		s.hosts[id] = &host{id: id, folder: s.emptyFolder()}
	case len(s.members) > 3:
		s.succeeds(s.ask("member remove " + old))
		s.members = except(s.members, old)
		s.succeeds(s.ask("status --wait=1m"))
		s.stop(old)
	default:
		s.succeeds(s.ask("member replace " + old))
		s.wipe(old)
	}
	s.attic = nil
	s.heal()
}
