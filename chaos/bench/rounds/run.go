package rounds

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/node/logstore"
)

const (
	replicas   = 3
	maxClients = 1024
	maxKeys    = 100_000
	// stepTimeout is the timeout for startup and for each request.
	stepTimeout = time.Minute
)

// Config configures the benchmark.
type Config struct {
	// Node is the command line that runs a Lockstep replica, and Bare the one that runs ServeBare. The flags of
	// `cluster node` are appended to both.
	Node, Bare []string
	// Etcd is the etcd executable. If it is empty, etcd is not measured.
	Etcd string
	// Signed compares Lockstep's /v1 API with its Internet Computer interface, whose requests are signed. Bare raft and
	// etcd are then not measured.
	Signed bool
	// PackageMB, unless it is empty, measures a Go package through /v2/json instead of the kv canister. It lists the
	// megabytes of values to measure with, each from 1 to 1000, and replaces Keys. Bare must then run the package as a
	// native raft.FSM, as `cluster bench native-replica` does.
	PackageMB []int
	// Watches measures the watches of that package and of etcd, in place of their calls. It ignores Clients and Keys.
	Watches bool
	// LogStore is the store of Lockstep and of bare raft: wal or bolt.
	LogStore string
	// Dir is where the replicas' folders are made; "" is the system's folder for temporary files.
	Dir string
	// Clients lists the numbers of concurrent clients to measure with, each from 1 to 1024.
	Clients []int
	// Keys is the number of distinct keys. It must be at least the largest number of clients, and at most 100 000.
	Keys int
	// Slices is how many times each measurement is repeated, and Slice is the duration of one repetition. Both must be
	// positive.
	Slices int
	Slice  time.Duration
	// Progress is called with a description of each step. Required.
	Progress func(what string)
}

// Validate reports all errors in c at once.
func (c Config) Validate() error {
	errs := []error{logstore.Kind(c.LogStore).Validate()}
	for _, n := range c.Clients {
		if n < 1 || n > maxClients {
			errs = append(errs, fmt.Errorf("%d clients: use 1 to %d", n, maxClients))
		}
	}
	for _, mb := range c.PackageMB {
		if mb < 1 || mb > maxPackageMB {
			errs = append(errs, fmt.Errorf("%d MB: use 1 to %d", mb, maxPackageMB))
		}
	}
	if c.Signed && len(c.PackageMB) > 0 {
		errs = append(errs, errors.New("signed requests and the Go package are separate measurements: choose one"))
	}
	if c.Watches && (c.Signed || len(c.PackageMB) > 0) {
		errs = append(errs, errors.New("watches are a separate measurement: choose one"))
	}
	least := slices.Max(append([]int{1}, c.Clients...))
	if invalid := c.Keys < least || c.Keys > maxKeys; invalid && len(c.PackageMB) == 0 {
		errs = append(errs, fmt.Errorf("%d keys: use %d to %d, so that each client has its own", c.Keys, least, maxKeys))
	}
	if c.Slices < 1 || c.Slice <= 0 {
		errs = append(errs, fmt.Errorf("%d slices of %v: both must be positive", c.Slices, c.Slice))
	}
	return errors.Join(errs...)
}

// bench holds the state of one benchmark run.
type bench struct {
	Config
	dir     string
	ways    []*way
	closers []func() error
	result  Result
	stateMB int // the element of PackageMB that is being measured, or 0
}

// close calls the closers, last first.
func (b *bench) close() (err error) {
	for _, closer := range slices.Backward(b.closers) {
		err = errors.Join(err, closer())
	}
	return err
}

// Run starts the clusters, measures them, and removes them. With an error, it returns the rows that were finished.
func Run(ctx context.Context, c Config) (result Result, err error) {
	if err := c.Validate(); err != nil {
		return result, err
	}
	dir, err := fsutil.MakeTempDir(c.Dir, "lockstep-rounds-")
	if err != nil {
		return result, err
	}
	b := &bench{Config: c, dir: dir.Path, closers: []func() error{dir.Remove}, result: Result{LogStore: c.LogStore}}
	defer func() { err = errors.Join(err, b.close()) }()

	if c.Watches {
		err := b.measureWatches(ctx)
		return b.result, err
	}
	if len(c.PackageMB) > 0 {
		err := b.measurePackage(ctx)
		return b.result, err
	}

	c.Progress("starting the clusters")
	steps := []func(context.Context) error{b.startLockstep, b.startBare, b.startEtcd, b.measure}
	if c.Signed {
		steps = slices.Delete(steps, 1, 3)
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return b.result, err
		}
	}
	b.result.Goals = b.result.goals()
	return b.result, nil
}

func (b *bench) measure(ctx context.Context) error {
	if err := b.sweep(ctx, writes); err != nil {
		return err
	}
	if err := b.compareAll(ctx, writes, reads); err != nil {
		return err
	}
	return b.sweep(ctx, reads)
}

// compareAll measures the operations in order, with each number of clients.
func (b *bench) compareAll(ctx context.Context, operations ...operation) error {
	for _, op := range operations {
		for _, clients := range b.Clients {
			l := load{op: op, clients: clients, length: b.Slice, random: b.stateMB > 0}
			if err := b.compare(ctx, l); err != nil {
				return err
			}
		}
	}
	return nil
}

// sweep writes every key of every system, or reads every written key.
func (b *bench) sweep(ctx context.Context, op operation) error {
	b.Progress(fmt.Sprintf("%s of every key in use", op))
	for i, w := range b.ways {
		if i+1 < len(b.ways) && b.ways[i+1].system == w.system {
			continue // the later way is the faster one
		}
		if _, err := w.run(ctx, load{op: op, clients: min(b.Keys, 128)}); err != nil {
			return err
		}
	}
	return nil
}

// compare measures one load on all systems, alternating between them.
func (b *bench) compare(ctx context.Context, l load) error {
	warmUp := l
	warmUp.length = l.length/10 + 1

	measured := make([][]sample, len(b.ways))
	for slice := range b.Slices {
		b.Progress(fmt.Sprintf("%s, %d at a time: slice %d of %d", l.op, l.clients, slice+1, b.Slices))
		for i, w := range b.ways {
			if l.op == reads && w.name == bareRaft {
				continue // its reads do not confirm leadership
			}
			if _, err := w.run(ctx, warmUp); err != nil { // makes the connections
				return err
			}
			s, err := w.run(ctx, l)
			if err = cmp.Or(err, ctx.Err()); err != nil {
				return err
			}
			measured[i] = append(measured[i], s)
		}
	}

	for i, samples := range measured {
		if len(samples) == 0 {
			continue
		}
		row, err := b.summarize(b.ways[i], l, samples)
		if err != nil {
			return err
		}
		b.result.Rows = append(b.result.Rows, row)
	}
	return nil
}

// summarize returns the row for the slices of one load.
func (b *bench) summarize(w *way, l load, samples []sample) (Row, error) {
	if b.stateMB == 0 {
		var rows []Row
		for _, s := range samples {
			rows = append(rows, w.row(l, s))
		}
		return medianRow(rows), nil
	}

	// A median would hide the few slices in which a large state is collected or checkpointed.
	row := w.row(l, samples...)
	row.StateMB = b.stateMB
	err := w.system.addMemory(&row)
	return row, err
}
