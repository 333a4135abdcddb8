package rounds

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
)

const valueBytes = 256

// operation is the kind of request that the clients send.
type operation = string

const (
	writes operation = "writes"
	reads  operation = "reads"
	// mixed alternates between both.
	mixed operation = "mixed"
	// These two name rows of the Go package, and are no load.
	atRest    operation = "at rest"
	upgrading operation = "upgrade"
)

// load describes the requests of one measurement: the operation, the number of concurrent clients and the duration. A
// length of 0 means that each key is written once, or that each written key is read once.
type load struct {
	op      operation
	clients int
	length  time.Duration
	// random makes a client choose among its keys uniformly, instead of in order.
	random bool
}

// store is the client interface of a benchmarked system.
type store interface {
	put(ctx context.Context, key string, value []byte) error
	get(ctx context.Context, key string) ([]byte, error)
}

// system is a benchmarked cluster of three replicas.
type system struct {
	pids []int
	// addresses are those of the client ports. They are nil for etcd.
	addresses []string
	// entries returns the length of the leader's log. It is nil for systems whose entries are not rounds.
	entries func(context.Context) (uint64, error)
	// written holds the number of writes to each key, from which the key's expected value is derived. It needs no lock,
	// because only one client accesses a key during a measurement.
	written []uint32
}

// entry returns the name of a key, and the value of its last write.
func (s *system) entry(key int) (name string, value []byte) {
	stamp := binary.BigEndian.AppendUint64(nil, uint64(key)<<32|uint64(s.written[key]))
	return "key" + strconv.Itoa(key), bytes.Repeat(hex.AppendEncode(nil, stamp), valueBytes/16)
}

// way is one way to call a benchmarked system: the system, and a client for one of its protocols.
type way struct {
	name   string
	system *system
	store  store
}

// call writes the next value of a key, or reads the key and checks that it has the last written value.
func (w *way) call(ctx context.Context, op operation, key int) error {
	if op == writes {
		w.system.written[key]++
	}
	name, value := w.system.entry(key)
	if op == writes {
		return w.store.put(ctx, name, value)
	}
	got, err := w.store.get(ctx, name)
	if err == nil && !bytes.Equal(got, value) {
		err = fmt.Errorf("%s holds %.16q, and %.16q was written last", name, got, value)
	}
	return err
}

// client runs the client with the given number until the load ends, and returns the latency of each call.
func (w *way) client(ctx context.Context, l load, number int, start time.Time) (took []time.Duration, err error) {
	// The client's keys are those that equal its number, modulo the number of clients.
	keys := (len(w.system.written) - number + l.clients - 1) / l.clients
	for i := 0; l.length > 0 || i < keys; i++ {
		key := number + i%keys*l.clients
		if l.random {
			key = number + rand.IntN(keys)*l.clients
		}
		if verifying := l.length == 0 && l.op == reads; verifying && w.system.written[key] == 0 {
			continue
		}

		op := l.op
		if op == mixed {
			op = []operation{writes, reads}[(number+i)%2]
		}
		before := time.Now()
		if err := w.call(ctx, op, key); err != nil {
			return nil, fmt.Errorf("%s, %s: %w", w.name, l.op, err)
		}
		took = append(took, time.Since(before))
		if l.length > 0 && time.Since(start) >= l.length {
			break
		}
	}
	return took, nil
}

// run applies a load to the system, and returns its measurements.
func (w *way) run(ctx context.Context, l load) (sample, error) {
	ctx, cancel := context.WithTimeout(ctx, l.length+5*stepTimeout)
	defer cancel()
	before, err := w.system.meter(ctx)
	if err != nil {
		return sample{}, err
	}

	clients, calling := errgroup.WithContext(ctx)
	took, start := make([][]time.Duration, l.clients), time.Now()
	for i := range took {
		clients.Go(func() (err error) {
			took[i], err = w.client(calling, l, i, start)
			return err
		})
	}
	if err := clients.Wait(); err != nil {
		return sample{}, err
	}
	elapsed := time.Since(start)

	after, err := w.system.meter(ctx)
	return sample{
		latencies: slices.Concat(took...),
		elapsed:   elapsed,
		cpuTime:   after.cpuTime - before.cpuTime,
		entries:   after.entries - min(before.entries, after.entries),
	}, err
}

// reading is a sample of a system's cumulative counters: the CPU time of its processes and the length of its log.
type reading struct {
	cpuTime time.Duration
	entries uint64
}

func (s *system) meter(ctx context.Context) (r reading, err error) {
	for _, pid := range s.pids {
		var used unix.Timespec
		if err := unix.ClockGettime(int32(^pid<<3|2), &used); err != nil { // the clock ID that clock_getcpuclockid(3) returns
			return r, fmt.Errorf("read the CPU time of process %d, which may have exited: %w", pid, err)
		}
		r.cpuTime += time.Duration(used.Nano())
	}
	if s.entries != nil {
		r.entries, err = s.entries(ctx)
	}
	return r, err
}
