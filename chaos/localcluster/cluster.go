package localcluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/internal/layout"
)

// ClusterConfig configures StartCluster.
type ClusterConfig struct {
	// Program is the executable of each replica. Args are the arguments before the replica's flags, including argv[0],
	// such as {"cluster", "node"}.
	Program string
	Args    []string
	// Extra flags are appended to every replica's command line.
	Extra []string
	// Nodes is the number of replicas, 1 to MaxNodes. 0 means the number in Dir, or DefaultNodes for a new cluster.
	Nodes int
	// Port is the client port of the first replica, on 127.0.0.1. The others get the next ones, and it is an error if
	// one is taken. 0 means any free ports, or those that the cluster in Dir had.
	Port int
	// Dir is the cluster's directory; an existing cluster is resumed. "" means a temporary directory.
	Dir string
	// Keep leaves a temporary folder in place.
	Keep bool
	// ShareModules gives all replicas the flag --module-cache with one folder, so that a module is compiled once.
	ShareModules bool
	// Log receives supervision events such as restarts.
	Log *slog.Logger
}

// A Recorder receives the replicas' history events. It must be safe for concurrent use.
type Recorder func(history.Event)

// DefaultNodes is the default size of a new cluster, and MaxNodes the largest size that a node accepts.
const (
	DefaultNodes = 3
	MaxNodes     = 9
)

// Cluster is a running cluster: a directory and one supervised process per replica. It is safe for concurrent use.
type Cluster struct {
	folder  *Folder
	members []Member
	nodes   []*process
	fresh   bool
	log     *slog.Logger
}

// ErrPortInUse marks a replica that could not listen.
var ErrPortInUse = errors.New("port in use")

// StartCluster starts the replicas' processes; use WaitReady to wait until they respond. On error it cleans up
// everything except c.Dir. The caller must call Close.
func StartCluster(c ClusterConfig) (*Cluster, error) { return StartRecorded(c, nil) }

// StartRecorded is like StartCluster, and also collects the replicas' events. It calls newRecorder, if not nil, once
// the number of replicas is known and before any of them starts.
func StartRecorded(c ClusterConfig, newRecorder func(replicas int) (Recorder, error)) (*Cluster, error) {
	return start(c, newRecorder, nil)
}

// StartWithFlags is like StartCluster, and gives each replica flags of its own. It calls flagsOf once the addresses are
// known and before any replica starts; the result is indexed like members.
func StartWithFlags(c ClusterConfig, flagsOf func(members []Member) ([][]string, error)) (*Cluster, error) {
	return start(c, nil, flagsOf)
}

func start(c ClusterConfig, newRecorder func(int) (Recorder, error), flagsOf func([]Member) ([][]string, error)) (
	*Cluster, error) {
	folder, err := OpenFolder(c.Dir)
	if err != nil {
		return nil, err
	}
	fresh := folder.Manifest == nil
	if c.Keep {
		err = folder.Keep()
	}
	if err == nil {
		err = prepareFolder(folder, c.Nodes, c.Port)
	}
	if err == nil {
		err = os.MkdirAll(filepath.Join(folder.Path, layout.LogsDir), 0o700)
	}
	if err != nil {
		return nil, errors.Join(err, folder.Close())
	}
	cl := &Cluster{folder: folder, members: folder.Manifest.Nodes, fresh: fresh, log: c.Log}
	if c.ShareModules {
		c.Extra = append([]string{"--module-cache", cl.ModuleCache()}, c.Extra...)
	}
	var record Recorder
	if newRecorder != nil {
		if record, err = newRecorder(len(cl.members)); err != nil {
			return nil, errors.Join(err, cl.Close())
		}
	}
	own := make([][]string, len(cl.members))
	if flagsOf != nil {
		if own, err = flagsOf(cl.members); err != nil {
			return nil, errors.Join(err, cl.Close())
		}
	}
	for i, m := range cl.members {
		p, err := startProcess(processConfig{
			record: record, number: i + 1,
			name: m.ID, program: c.Program,
			argv:    slices.Concat(c.Args, NodeFlags(folder, m.ID), c.Extra, own[i]),
			logPath: folder.LogPath(m.ID), log: c.Log,
		})
		if err != nil {
			return nil, errors.Join(err, cl.Close())
		}
		cl.nodes = append(cl.nodes, p)
	}
	return cl, nil
}

// ModuleCache returns the directory of compiled modules that the replicas share if ClusterConfig.ShareModules is set.
func (c *Cluster) ModuleCache() string { return filepath.Join(c.folder.Path, layout.ModulesDir) }

// prepareFolder writes the manifest of a new cluster, or checks the size of an existing one, and reserves the ports.
// An existing cluster gets new ports if one of its own is taken. port is ClusterConfig.Port.
func prepareFolder(f *Folder, nodes, port int) error {
	if nodes < 0 || nodes > MaxNodes {
		return fmt.Errorf("%d nodes: a cluster has 1 to %d", nodes, MaxNodes)
	}
	m := f.Manifest
	if m == nil {
		m = newManifest(nodes)
	} else if have := len(m.Nodes); nodes != 0 && nodes != have {
		return fmt.Errorf("%w %s: its cluster has %d nodes, %d were asked for: "+
			"omit the number, or name another folder",
			ErrFolder, f.name, have, nodes)
	}
	if port != 0 {
		return setClientPorts(f, *m, port)
	}
	if f.Manifest != nil {
		if ports, err := m.reserveOwnPorts(); err == nil {
			f.ports = ports
			return nil
		}
	}
	return SetManifestWithPorts(f, *m)
}

// newManifest returns the manifest of a new cluster, without addresses. A size of 0 means DefaultNodes.
func newManifest(nodes int) *Manifest {
	if nodes == 0 {
		nodes = DefaultNodes
	}
	m := &Manifest{Format: layout.ClusterFormat, ClusterID: newClusterID()}
	for i := range nodes {
		m.Nodes = append(m.Nodes, Member{ID: fmt.Sprintf("n%d", i+1)})
	}
	return m
}

// NodeFlags returns the flags of "cluster node" for a replica's identity, addresses and peers.
func NodeFlags(f *Folder, id string) []string {
	flags := []string{"--cluster-id", f.Manifest.ClusterID, "--data", f.DataPath(id), "--stop-with-stdin"}
	for _, m := range f.Manifest.Nodes {
		if m.ID == id {
			flags = append(flags, "--id", m.ID, "--raft", m.Raft, "--http", m.HTTP)
			continue
		}
		flags = append(flags, "--peer", m.ID+"="+m.Raft+","+m.HTTP)
	}
	return flags
}

// Path returns the cluster's directory.
func (c *Cluster) Path() string { return c.folder.Path }

// ID returns the cluster ID.
func (c *Cluster) ID() string { return c.folder.Manifest.ClusterID }

// Temporary reports whether Close removes the folder.
func (c *Cluster) Temporary() bool { return c.folder.Temporary() }

// Fresh reports whether the cluster is new, so that no replica has run before.
func (c *Cluster) Fresh() bool { return c.fresh }

// Members returns the replicas, indexed as in the other methods. The caller must not modify the slice.
func (c *Cluster) Members() []Member { return c.members }

// LogPath returns the file that receives a replica's standard output and error.
func (c *Cluster) LogPath(replica int) string { return c.folder.LogPath(c.members[replica].ID) }

// Process returns the status of a replica's process.
func (c *Cluster) Process(replica int) ProcessStatus { return c.nodes[replica].Status() }

// Signal sends a signal to a replica's process, if it is running. A killed replica is restarted.
func (c *Cluster) Signal(replica int, s syscall.Signal) error { return c.nodes[replica].signal(s) }

// WaitReady polls ready until it returns true. It fails if ctx ends or a replica exits permanently. The error then
// names the replica, and wraps ErrPortInUse if its port was taken.
func (c *Cluster) WaitReady(ctx context.Context, ready func() bool) error {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for !ready() {
		for i, p := range c.nodes {
			if err := p.failure(); err != nil {
				return fmt.Errorf("replica %s: %w", c.members[i].ID, err)
			}
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("the cluster is not ready: %w", context.Cause(ctx))
		case <-tick.C:
		}
	}
	return nil
}

// Failure returns the reason why a replica exited permanently without being asked to, or nil.
func (c *Cluster) Failure(replica int) error { return c.nodes[replica].failure() }

// KeepFolder prevents Close from removing a temporary directory.
func (c *Cluster) KeepFolder() error { return c.folder.Keep() }

// DataPath returns a replica's data directory.
func (c *Cluster) DataPath(replica int) string { return c.folder.DataPath(c.members[replica].ID) }

// failure returns the reason for an unrequested, permanent exit, or nil.
func (p *process) failure() error {
	s := p.Status()
	if !s.Final() || s.State == ProcessStopped {
		return nil
	}
	if portTaken(s.State, s.Exit) {
		return fmt.Errorf("%w: %s", ErrPortInUse, s.Exit)
	}
	return fmt.Errorf("%s: %s", s.State, s.Exit)
}

// Stop asks every replica to exit, and kills those that are still running when ctx ends. It returns when all have
// exited.
func (c *Cluster) Stop(ctx context.Context) error {
	var errs []error
	for _, p := range c.nodes {
		errs = append(errs, p.stop(syscall.SIGTERM), p.signal(syscall.SIGCONT)) // it may be suspended
	}
	for i, p := range c.nodes {
		select {
		case <-p.done:
			continue
		case <-ctx.Done():
		}
		c.log.Warn("replica does not stop, killing it", "node", c.members[i].ID)
		errs = append(errs, p.stop(syscall.SIGKILL))
		<-p.done
	}
	return errors.Join(errs...)
}

// Close kills any remaining processes, unlocks the directory and removes it if it is temporary. It is idempotent.
func (c *Cluster) Close() error {
	var errs []error
	for _, p := range c.nodes {
		errs = append(errs, p.stop(syscall.SIGKILL))
	}
	for _, p := range c.nodes {
		<-p.done
	}
	return errors.Join(append(errs, c.folder.Close())...)
}
