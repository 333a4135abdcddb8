package offline

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// TestOperatorModel generates an operator's actions, and follows the advice of cluster status. Every acknowledged write
// must be there, or be newer than the restored backup, or have its loss reported. The seed decides the actions, but not
// the elections. LOCKSTEP_SEEDS=FIRST-LAST selects the seeds, and LOCKSTEP_VERBOSE=1 prints the replicas' logs.
func TestOperatorModel(t *testing.T) {
	seeds := "1-1"
	if longtest.Enabled() {
		seeds = "1-6"
	}
	seeds = cmp.Or(os.Getenv("LOCKSTEP_SEEDS"), seeds)
	var first, last uint64
	if _, err := fmt.Sscanf(seeds, "%d-%d", &first, &last); err != nil || first > last {
		t.Fatalf("invalid LOCKSTEP_SEEDS %q: want FIRST-LAST", seeds)
	}
	for seed := first; seed <= last; seed++ {
		if !t.Run(fmt.Sprint(seed), func(t *testing.T) { atSite(t, seed, (*site).operate) }) {
			t.Logf("LOCKSTEP_LONG=1 LOCKSTEP_SEEDS=%d-%d go test -run TestOperatorModel ./cmd/cluster/internal/offline",
				seed, seed)
		}
	}
}

// actions are an operator's actions and accidents. Each may start in the state that any other has left.
var actions = []func(*site){
	func(s *site) { s.write(1 + s.rand.IntN(10)) },
	func(s *site) { s.stop(pick(s, s.members)) },
	func(s *site) { s.start(pick(s, s.members)); time.Sleep(time.Duration(s.rand.IntN(4)) * time.Second) },
	func(s *site) { s.loseFolder(pick(s, s.members)) },
	func(s *site) { s.heal(); s.backup() },
	func(s *site) { s.heal(); s.changeMembers() },
	func(s *site) { s.restoreSomewhere(s.staleBackup(pick(s, s.holders))) },
	(*site).restoreBackup,
	(*site).restoreBackup,
	(*site).importFolder,
	(*site).returnOldMember,
	(*site).loseHolder,
	(*site).loseHolder,
}

func (s *site) operate() {
	s.backup()
	for range 8 {
		pick(s, actions)(s)
	}
	s.heal()
	s.mustWrite(1)
}

// restoreSomewhere restores on a majority of the members or more, and writes.
func (s *site) restoreSomewhere(from source) {
	n := len(s.members)
	s.restore(from, s.shuffled(s.members)[:n-s.rand.IntN((n+1)/2)]...)
	s.mustWrite(s.rand.IntN(6))
}

// restoreBackup restores any backup, often the one that was just rehearsed.
func (s *site) restoreBackup() {
	if s.founders != nil && s.oneIn(2) {
		s.restoreSomewhere(s.origin)
		return
	}
	s.restoreSomewhere(pick(s, s.backups))
}

// importFolder begins a new cluster from a holder's folder, or from an earlier round in it.
func (s *site) importFolder() {
	s.stop(s.members...)
	from := source{"import " + s.copyOf(s.hosts[pick(s, s.holders)].folder).dir, s.want.upTo(optional)}
	if to := s.want[s.next-s.rand.IntN(4)]; to != 0 && to != optional && s.oneIn(2) {
		earlier := source{fmt.Sprint(from.command, " --to ", to), s.want.upTo(to)}
		o := s.run(earlier.command + " --nodes 1 --data " + s.newPath("trial"))
		if o.code != cli.ExitFault || !strings.Contains(o.stderr, "is no longer kept") {
			s.succeeds(o)
			from = earlier
		}
	}
	s.restoreSomewhere(from)
}

// loseFolder destroys a member's data in one of several ways, unless it is the last copy.
func (s *site) loseFolder(id string) {
	switch way := s.rand.IntN(3); {
	case len(except(s.holders, id)) == 0:
	case way == 0 && slices.Contains(s.founders, id) && !s.restoredAgain:
		s.restoreMember(id)
		s.restoredAgain = true
	case way == 1:
		s.wipe(id)
	default:
		s.deleteLog(id)
	}
}

// returnOldMember starts a member with its folder of an earlier cluster. That cluster never gets a majority.
func (s *site) returnOldMember() {
	id := pick(s, s.members)
	if old, ok := s.attic[id]; ok && slices.Equal(old.peers, s.members) {
		s.heal()
		s.replaceFolder(id, old)
		delete(s.attic, id)
	}
	s.start(id)
	time.Sleep(3 * time.Second)
}

// loseHolder writes to a bare majority and stops all. One holder then loses its data, or gets an older copy of it, and
// is started with the members that have missed the writes.
func (s *site) loseHolder() {
	s.heal()
	order := s.shuffled(s.members)
	victim, absent := order[0], order[1:(len(order)+1)/2]
	var older folder
	if s.oneIn(4) {
		s.stop(victim)
		older = s.copyOf(s.hosts[victim].folder)
		s.start(victim)
	}
	s.stop(absent...)
	s.mustWrite(1 + s.rand.IntN(10))
	s.stop(s.members...)
	if s.rolledBack = older.dir != ""; s.rolledBack {
		s.replaceFolder(victim, older)
		s.sessions = nil
	} else {
		s.loseFolder(victim)
	}
	s.start(order[:1+len(absent)]...)
	s.write(s.rand.IntN(3))
	if s.rolledBack {
		s.heal()
	}
}
