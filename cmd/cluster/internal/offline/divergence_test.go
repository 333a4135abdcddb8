package offline

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
)

// faultyMachine computes a wrong state from a valid log, or applies the log late.
type faultyMachine struct {
	node.Machine
	// wrong makes each write count for a number that no client sends.
	wrong atomic.Bool
	// resume, if set, blocks Apply until it is closed.
	resume atomic.Pointer[chan struct{}]
}

func (m *faultyMachine) Apply(entry *raft.Log) any {
	if resume := m.resume.Load(); resume != nil {
		<-*resume
	}
	round, err := fsm.DecodeRound(entry.Data)
	if err != nil || !m.wrong.Load() {
		return m.Machine.Apply(entry)
	}

	for i := range round.Messages {
		round.Messages[i].Arg = binary.LittleEndian.AppendUint16(nil, 2000)
	}
	changed := *entry
	if changed.Data, err = round.Encode(); err != nil {
		return err
	}
	return m.Machine.Apply(&changed)
}

// pause stops applying while Raft goes on acknowledging entries.
func (m *faultyMachine) pause() (resume func()) {
	c := make(chan struct{})
	m.resume.Store(&c)
	return sync.OnceFunc(func() { close(c) })
}

// faultySite is a site whose replicas have faulty machines, and folders below dir, a path that needs quoting.
type faultySite struct {
	*site
	dir       string
	machines  map[string]*faultyMachine
	leader    string
	followers []string // only the voters
}

func newFaultySite(s *site, members int, nonVoters ...string) *faultySite {
	for len(s.members) < members {
		id := fmt.Sprint("n", len(s.members)+1)
		s.succeeds(s.ask(fmt.Sprintf("member add %s=%s,%s", id, peer(id).Raft, peer(id).HTTP)))
		s.members = append(s.members, id)
		s.hosts[id] = &host{id: id, folder: s.emptyFolder()}
		s.heal()
	}
	for _, id := range nonVoters {
		s.succeeds(s.ask("member demote " + id))
		s.heal()
	}

	f := &faultySite{site: s, dir: s.newPath("my data"), machines: map[string]*faultyMachine{}}
	s.must(os.Mkdir(f.dir, 0o700))
	s.stop(s.members...)
	s.config.CheckpointEvery = 4 // so that a wrong state reaches a checkpoint
	for _, id := range s.members {
		s.must(os.Rename(s.hosts[id].dir, filepath.Join(f.dir, id)))
		s.hosts[id].dir = filepath.Join(f.dir, id)
		s.config.Wrap.Machine = func(m node.Machine) node.Machine {
			f.machines[id] = &faultyMachine{Machine: m}
			return f.machines[id]
		}
		s.start(id)
	}
	s.config.Wrap.Machine = nil
	s.heal()

	f.leader = s.hosts["n1"].node.Status().Leader
	f.followers = except(except(s.members, nonVoters...), f.leader)
	return f
}

// miscompute commits a write that one replica computes wrongly. No later round attests its root yet.
func (f *faultySite) miscompute(id string) {
	f.machines[id].wrong.Store(true)
	f.next++
	arg := binary.LittleEndian.AppendUint16(nil, uint16(f.next))
	r, err := f.sessions[0].Update(f.t.Context(), "ledger", "put", arg)
	f.must(err)
	f.want[f.next] = r.Round
	time.Sleep(time.Second) // in virtual time, until the followers have learned of the commit
	f.machines[id].wrong.Store(false)
}

func (f *faultySite) commit(writes int) {
	for range writes {
		if f.writeOne() == 0 {
			f.t.Fatal("a write was not acknowledged")
		}
	}
}

// divergeFollowers makes the leader attest a wrong root, and acknowledge writes after that. The first follower's log
// lacks some of those. The leader's is the longest.
func (f *faultySite) divergeFollowers() {
	f.miscompute(f.leader)
	var resumes []func()
	for _, id := range f.followers[1:] {
		resume := f.machines[id].pause()
		defer resume()
		resumes = append(resumes, resume)
	}
	f.commit(1)
	<-f.hosts[f.followers[0]].node.Done()
	f.commit(6)

	for i, id := range f.followers[1:] {
		resumes[i]()
		<-f.hosts[id].node.Done()
	}
	_, _ = f.client.Update(f.t.Context(), "ledger", "missing", nil) // fails without a quorum
}

func TestDivergence_PrintedCommandsKeepCommittedCalls(t *testing.T) {
	for _, c := range []struct {
		name      string
		members   int
		nonVoters []string
		then      func(*faultySite)
		want      string
	}{
		{name: "three voters", members: 3, want: "2 of 3 voters.*\nLEADER DIFFERS"},
		{name: "non-voter", members: 4, nonVoters: []string{"n4"}, want: "2 of 3 voters.*\nLEADER DIFFERS"},
		{name: "five voters, two down", members: 5, want: "3 of 5 voters.* unknown for .*LEADER",
			then: func(f *faultySite) { f.stop(f.leader, f.followers[1]) }},
		{name: "after a restart", members: 3, want: "2 of 3 voters",
			then: func(f *faultySite) {
				f.stop(f.members...)
				f.start(f.members...)
			}},
	} {
		t.Run(c.name, func(t *testing.T) {
			scenario(t, func(s *site) {
				f := newFaultySite(s, c.members, c.nonVoters...)
				f.divergeFollowers()
				if c.then != nil {
					c.then(f)
				}
				o := s.ask("status")
				s.expect(o, cli.ExitBad, strings.ReplaceAll(c.want, "LEADER", f.leader), "upgrade")

				s.rebuild(o.stdout)
				s.heal() // compares the state with the acknowledged writes
				for _, session := range s.sessions {
					r, err := session.Update(s.t.Context(), "ledger", "all", nil)
					if err != nil || r.Status == fsm.StatusSessionExpired {
						s.t.Errorf("session %d: %v, %v", session.ID(), r.Status, err)
					}
				}

				for _, command := range regexp.MustCompile(`member demote .*`).FindAllString(o.stdout, -1) {
					s.succeeds(s.ask(command))
					s.heal()
				}
				for _, id := range c.nonVoters {
					if !s.hosts[id].node.Status().NonVoter {
						s.t.Errorf("%s has become a voter", id)
					}
				}
			})
		})
	}
}

func TestDivergence_ReplacesOneReplica(t *testing.T) {
	for _, role := range []string{"follower", "leader before its attestation"} {
		t.Run(role, func(t *testing.T) {
			scenario(t, func(s *site) {
				f := newFaultySite(s, 3)
				wrong, laterWrites := f.leader, 0
				if role == "follower" {
					wrong, laterWrites = f.followers[0], 3
				}
				f.miscompute(wrong)
				f.commit(laterWrites)
				time.Sleep(time.Second)

				o := s.ask("status")
				s.expect(o, cli.ExitBad, wrong+" DIFFERS", "Replace "+wrong)
				if strings.Count(o.stdout, "Replace ") != 1 || strings.Contains(o.stdout, "cluster import") {
					s.t.Fatalf("it advises more than one replacement:\n%s", o.stdout)
				}
				s.follow(o.stdout, false)
				s.heal()
			})
		})
	}
}

// The wrong leader has the longest log, so an import of the whole cluster's folder takes its state.
func TestDivergence_ImportWarnsOfTheMinorityState(t *testing.T) {
	scenario(t, func(s *site) {
		f := newFaultySite(s, 3)
		f.divergeFollowers()
		s.stop(s.members...)
		command := "import " + cli.QuoteArg(f.dir) + " --data "
		s.expect(s.run(command+s.newPath("data")), cli.ExitOK, f.leader+" may have a wrong state")

		s.must(os.RemoveAll(filepath.Join(f.dir, f.followers[0], "evidence")))
		if o := s.succeeds(s.run(command + s.newPath("data"))); strings.Contains(o.stderr, "wrong state") {
			s.t.Errorf("it warns of a single diverged follower:\n%s", o.stderr)
		}
	})
}
