package offline

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/ctl"
	"github.com/lockstep-raft/lockstep/internal/host/hostlimit"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/node"
)

// folder is a data folder with the flags that it is started with.
type folder struct {
	dir   string
	peers []string
	// cluster numbers the restore or import that the folder belongs to.
	cluster int
}

// host is one machine.
type host struct {
	id string
	folder
	node *node.Node // nil while it is stopped
}

// site is some hosts with real data folders, on a network in memory and in virtual time. An operator types the real
// commands there.
type site struct {
	t       *testing.T
	rand    *rand.Rand
	root    string
	net     *memoryNet
	config  node.Config
	hosts   map[string]*host
	members []string // as the operator knows them, ascending
	paths   int
	trace   strings.Builder

	ledger
	operator
}

// atSite calls do with a cluster of three members that has the ledger's canister.
func atSite(t *testing.T, seed uint64, do func(*site)) {
	root, err := os.MkdirTemp(hostlimit.SharedMemoryDir(), "lockstep-site-") // syncs cost nothing there
	if err != nil {
		root = t.TempDir()
	}
	t.Cleanup(func() { _ = os.RemoveAll(root) })
	t.Setenv("TMPDIR", root)
	startProcessWide()
	synctest.Test(t, func(t *testing.T) {
		s := &site{t: t, rand: rand.New(rand.NewPCG(seed, 0)), root: root, hosts: map[string]*host{},
			net: &memoryNet{listeners: map[string]*memoryListener{}}, members: []string{"n1", "n2", "n3"}}
		s.config = node.Config{ClusterID: "demo", Sockets: s.net, Tracker: memstore.TrackerCompare, TrailingLogs: 16,
			CheckpointEvery: pick(s, []uint64{7, 25, 1000}), ModuleCache: filepath.Join(root, "modules")}
		if os.Getenv("LOCKSTEP_VERBOSE") != "" {
			s.config.Logger = slog.New(slog.NewTextHandler(t.Output(), nil))
		}
		defer s.close()
		for _, id := range s.members {
			s.hosts[id] = &host{id: id, folder: s.emptyFolder()}
		}
		s.start(s.members...)
		s.openLedger()
		do(s)
	})
}

// startProcessWide starts what outlives a test, and so must not begin in virtual time.
func startProcessWide() {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGUSR2)
	signal.Stop(signals)
	memstore.Fastest()
}

func (s *site) close() {
	for id := range s.hosts {
		s.stop(id)
	}
	if s.client != nil {
		s.client.Close()
	}
	time.Sleep(time.Hour) // lets every timeout end its goroutine
	if s.t.Failed() {
		s.t.Log("the operator's actions:\n" + s.trace.String())
	}
}

func (s *site) logf(format string, args ...any) {
	text := strings.ReplaceAll(fmt.Sprintf(format, args...), s.root+"/", "")
	fmt.Fprintln(&s.trace, time.Now().UTC().Format("04:05.0"), strings.TrimSpace(text))
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func pick[T any](s *site, from []T) T { return from[s.rand.IntN(len(from))] }

func (s *site) oneIn(n int) bool { return s.rand.IntN(n) == 0 }

func (s *site) shuffled(ids []string) []string {
	ids = slices.Clone(ids)
	s.rand.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	return ids
}

func except(ids []string, others ...string) []string {
	return slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return slices.Contains(others, id) })
}

func (s *site) newPath(kind string) string {
	s.paths++
	return filepath.Join(s.root, fmt.Sprint(kind, s.paths))
}

func (s *site) emptyFolder() folder { return folder{s.newPath("data"), s.members, s.cluster} }

func (s *site) copyOf(f folder) folder {
	from := f.dir
	f.dir = s.newPath("copy")
	s.must(os.CopyFS(f.dir, os.DirFS(from)))
	return f
}

// peer returns a host's addresses. They exist only in memoryNet.
func peer(id string) node.Peer {
	return node.Peer{ID: id, Raft: "127.0.0.1:700" + id[1:], HTTP: "127.0.0.1:800" + id[1:]}
}

func addresses(ids ...string) (all []string) {
	for _, id := range ids {
		all = append(all, peer(id).HTTP)
	}
	return all
}

func (s *site) start(ids ...string) {
	s.t.Helper()
	for _, id := range ids {
		h, config := s.hosts[id], s.config
		if h.node != nil {
			continue
		}
		s.logf("start %s with %s", id, h.dir)
		config.ID, config.DataDir, config.LogStore = id, h.dir, []string{"bolt", "wal"}[id[1]%2]
		for _, other := range h.peers {
			config.Peers = append(config.Peers, peer(other))
		}
		var err error
		h.node, err = node.Start(config)
		s.must(err)
	}
}

// stop leaves the same files as kill -9 of an idle replica: Stop takes no checkpoint.
func (s *site) stop(ids ...string) {
	for _, id := range ids {
		if h := s.hosts[id]; h.node != nil {
			s.logf("stop %s", id)
			if err := h.node.Stop(); err != nil {
				s.t.Errorf("stop %s: %v", id, err)
			}
			h.node = nil
		}
	}
}

// output is what a command has printed, and its exit code.
type output struct {
	stdout, stderr string
	code           int
}

// run runs a command line without its first word, "cluster".
func (s *site) run(line string) output { return s.runWith("", line) }

func (s *site) runWith(stdin, line string) output {
	root := &cobra.Command{Use: "cluster", SilenceErrors: true, SilenceUsage: true}
	root.AddCommand(NewBackupCommand(), NewRestoreCommand(), NewImportCommand(), ctl.NewStatusCommand(),
		ctl.NewListCommand(), ctl.NewMemberCommand(), NewInspectCommand(), NewVerifyCommand(), NewReplayCommand())
	var stdout, stderr bytes.Buffer
	root.SetIn(strings.NewReader(stdin))
	root.SetOut(&stdout)
	root.SetErr(&stderr)
	root.SetArgs(shellWords(line))
	code := cli.ExitOK
	if err := root.ExecuteContext(ctl.WithSockets(context.Background(), s.net)); err != nil {
		code = cli.ExitFault
		if exit, ok := errors.AsType[*cli.ExitError](err); ok {
			code = exit.Code
		}
		fmt.Fprintln(&stderr, "error:", err)
	}
	s.logf("$ cluster %s: exit %d\n%s", line, code, stderr.String())
	return output{stdout.String(), stderr.String(), code}
}

var shellWord = regexp.MustCompile(`'([^']*)'|(\S+)`)

// shellWords splits a command line whose words may be in single quotes.
func shellWords(line string) (words []string) {
	for _, match := range shellWord.FindAllStringSubmatch(line, -1) {
		words = append(words, match[1]+match[2])
	}
	return words
}

// ask runs a command against all members.
func (s *site) ask(line string) output {
	return s.run(line + " --node " + strings.Join(addresses(s.members...), ","))
}

func (s *site) succeeds(o output) output {
	s.t.Helper()
	if o.code != cli.ExitOK {
		s.t.Fatalf("exit code %d:\n%s%s", o.code, o.stdout, o.stderr)
	}
	return o
}
