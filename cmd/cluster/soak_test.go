package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lockstep-raft/lockstep/chaos/localcluster"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/node"
)

const (
	soakGuests     = "../../testdata/guest/soak"
	soakValueBytes = 256
	soakClients    = 256
	soakPhases     = 5
)

// TestSoak runs a map on three replicas with default settings. Four messages in five add a key, and the others
// overwrite one. Every message must reply, and the map must end up equal to a model.
//
// With LOCKSTEP_SOAK=DIR, as in make soak, each guest takes a million messages and holds 205 MB of values, and DIR gets
// a backup of its final state. Otherwise one Motoko guest takes a few thousand, and then makes 80 MB of garbage.
func TestSoak(t *testing.T) {
	longtest.Require(t, "starts a cluster of processes")
	guests, messages := []string{"motoko-enhanced"}, 2_500
	backups := os.Getenv("LOCKSTEP_SOAK")
	if backups != "" {
		guests, messages = []string{"motoko-enhanced", "motoko-classic", "rust", "go", "assemblyscript"}, 1_000_000
	}
	for _, guest := range guests {
		t.Run(guest, func(t *testing.T) {
			s, module := startSoak(t, messages/soakPhases), soakModule(t, guest)
			s.change(fsm.KindInstall, module)
			s.phase()
			s.change(fsm.KindUpgrade, module)
			s.phase("leader")
			s.phase("follower")
			s.phase("leader", "follower", "follower")
			s.change(fsm.KindUpgrade, module)
			s.phase()
			if guest == "motoko-enhanced" {
				s.litter()
			}
			s.compare()
			s.audit()
			if backups != "" {
				s.backup(filepath.Join(backups, guest+".backup"))
			}
		})
	}
}

func soakModule(t *testing.T, guest string) []byte {
	file := filepath.Join(soakGuests, guest+".wasm")
	if guest == "go" {
		file = filepath.Join(t.TempDir(), "go.wasm")
		build := exec.Command("go", "build", "-buildmode=c-shared", "-buildvcs=false", "-o", file, soakGuests+"/go")
		build.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm", "GOFLAGS=")
		if out, err := build.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	module, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return module
}

// soak is a cluster with the canister "map", and the model of that canister.
type soak struct {
	t       *testing.T
	cluster *localcluster.Cluster
	client  *node.Client

	perPhase, sent int
	seeds          []uint32 // by key
	// counts and fuel are what each message replied and used.
	counts []uint32
	fuel   []uint64
}

func startSoak(t *testing.T, perPhase int) *soak {
	s := &soak{t: t, perPhase: perPhase, seeds: make([]uint32, (soakPhases-1)*perPhase),
		counts: make([]uint32, soakPhases*perPhase), fuel: make([]uint64, soakPhases*perPhase)}
	program, err := exec.LookPath("cluster") // this test binary
	s.check(err)
	s.cluster, err = localcluster.StartCluster(localcluster.ClusterConfig{Program: program, Args: []string{"cluster",
		"node"},
		Dir: t.TempDir(), ShareModules: true, Log: slog.New(slog.NewTextHandler(t.Output(), nil))})
	s.check(err)
	t.Cleanup(func() { s.check(s.cluster.Close()) })
	var addresses []string
	for _, m := range s.cluster.Members() {
		addresses = append(addresses, m.HTTP)
	}
	s.client, err = node.NewClient(node.ClientConfig{Addresses: addresses, Timeout: patience})
	s.check(err)
	t.Cleanup(s.client.Close)
	return s
}

func (s *soak) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// context bounds one step, so that a stuck cluster fails the test.
func (s *soak) context() context.Context {
	ctx, cancel := context.WithTimeout(s.t.Context(), patience+time.Duration(s.perPhase)*5*time.Millisecond)
	s.t.Cleanup(cancel)
	return ctx
}

func replied(r node.Response, err error) (node.Response, error) {
	if err == nil && r.Status != fsm.StatusReplied {
		err = fmt.Errorf("%s in round %d: %s", r.Status, r.Round, r.Text)
	}
	return r, err
}

// candidPair encodes (nat32, nat32).
func candidPair(a, b uint32) []byte {
	return binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32([]byte("DIDL\x00\x02\x79\x79"), a), b)
}

// candidNumber decodes (nat32).
func candidNumber(reply []byte) uint32 { return binary.LittleEndian.Uint32(reply[len(reply)-4:]) }

func (s *soak) change(kind fsm.Kind, module []byte) {
	s.t.Helper()
	ctx := s.context()
	session, err := s.client.OpenSession(ctx)
	s.check(err)
	r, err := replied(session.Change(ctx, "map", fsm.Message{Kind: kind, Module: module, Arg: []byte("DIDL\x00\x00")}))
	s.check(err)
	s.t.Logf("%s after %d messages: %d million fuel", kind, s.sent, r.Fuel/1e6)
}

// phase sends the next messages, each for another key. Halfway it kills one replica for each of the roles.
func (s *soak) phase(kill ...string) {
	s.t.Helper()
	began := time.Now()
	clients, ctx := errgroup.WithContext(s.context())
	victims := s.processes(kill)
	for client := range soakClients {
		clients.Go(func() error {
			session, err := s.client.OpenSession(ctx)
			for i := client; i < s.perPhase && err == nil; i += soakClients {
				err = s.put(ctx, session, s.sent+i)
				for v := 0; i == s.perPhase/2 && v < len(victims) && err == nil; v++ {
					err = syscall.Kill(victims[v], syscall.SIGKILL)
				}
			}
			return err
		})
	}
	s.check(clients.Wait())
	s.sent += s.perPhase
	s.t.Logf("%d messages, the last %d in %v; killed %v; at most %d million fuel a message",
		s.sent, s.perPhase, time.Since(began).Round(time.Second), kill, slices.Max(s.fuel)/1e6)
}

func (s *soak) put(ctx context.Context, session *node.Session, n int) error {
	const stride = 7919 // a prime, so that all keys come once before any comes again
	key := n * stride % len(s.seeds)
	r, err := replied(session.Update(ctx, "map", "put", candidPair(uint32(key), uint32(n))))
	if err != nil {
		return fmt.Errorf("message %d: %w", n, err)
	}
	s.seeds[key], s.counts[n], s.fuel[n] = uint32(n), candidNumber(r.Reply), r.Fuel
	return nil
}

// litter makes more than 64 MiB of garbage, after which Motoko grows its memory beyond 128 MiB and collects.
func (s *soak) litter() {
	const callers, calls = 20, 50
	clients, ctx := errgroup.WithContext(s.context())
	for range callers {
		clients.Go(func() error {
			session, err := s.client.OpenSession(ctx)
			for i := 0; i < calls && err == nil; i++ {
				_, err = replied(session.Update(ctx, "map", "litter", []byte("DIDL\x00\x00")))
			}
			return err
		})
	}
	s.check(clients.Wait())
	if size := s.settled()[0].Canisters[0].MemoryBytes; size <= 128<<20 {
		s.t.Errorf("the memory has only %d bytes: there was too little garbage", size)
	}
}

// settled waits until one replica leads and the others follow at its round, and checks that their roots are equal.
func (s *soak) settled() (all []node.StatusReport) {
	s.t.Helper()
	ctx := s.context()
	s.check(s.cluster.WaitReady(ctx, func() bool {
		all = nil
		roles := map[string]int{}
		for _, m := range s.cluster.Members() {
			status, err := s.client.Status(ctx, m.HTTP)
			if status.State == node.StateDiverged || status.State == node.StateFailed {
				s.t.Fatalf("%s is %s: %s", m.ID, status.State, status.Reason)
			}
			if all = append(all, status); err == nil && status.Round == all[0].Round {
				roles[status.Role]++
			}
		}
		return roles["leader"] == 1 && roles["follower"] == len(all)-1
	}))
	for _, status := range all {
		if status.Root != all[0].Root {
			s.t.Fatalf("roots %s and %s after round %d", status.Root, all[0].Root, status.Round)
		}
	}
	return all
}

// processes returns the process of one replica for each of the roles.
func (s *soak) processes(roles []string) (pids []int) {
	replicas := s.settled()
	for _, role := range roles {
		i := slices.IndexFunc(replicas, func(r node.StatusReport) bool { return r.Role == role })
		pids = append(pids, replicas[i].PID)
		replicas = slices.Delete(replicas, i, i+1)
	}
	return pids
}

// compare checks that each message ran once, and that all values are the model's.
func (s *soak) compare() {
	slices.Sort(s.counts)
	for i, count := range s.counts {
		if int(count) != i+1 {
			s.t.Fatalf("call %d was counted as %d", i+1, count)
		}
	}
	ctx, first := s.context(), uint32(0)
	for seeds := range slices.Chunk(s.seeds, 10_000) {
		var want uint32
		for _, x := range seeds {
			for range soakValueBytes {
				x = x*1664525 + 1013904223
				want = want*31 + x>>24
			}
		}
		r, err := replied(s.client.Query(ctx, "map", "sum", candidPair(first, uint32(len(seeds)))))
		s.check(err)
		if got := candidNumber(r.Reply); got != want {
			s.t.Fatalf("the keys from %d on have the checksum %#x, want %#x", first, got, want)
		}
		first += uint32(len(seeds))
	}
}

func (s *soak) audit() {
	for i, status := range s.settled() {
		report, err := s.client.Audit(s.context(), s.cluster.Members()[i].HTTP)
		s.check(err)
		if s.cluster.Process(i).Restarts() == 0 {
			s.t.Errorf("%s was never killed", status.Node)
		}
		s.t.Logf("%d MiB of memory, root %.12s, audit %+v", status.Canisters[0].MemoryBytes>>20, status.Root, report)
	}
}

func (s *soak) backup(file string) {
	out, err := exec.CommandContext(s.context(), "cluster", "backup", "--node", s.cluster.Members()[0].HTTP, file).
		CombinedOutput()
	s.t.Logf("%s", out)
	s.check(err)
}
