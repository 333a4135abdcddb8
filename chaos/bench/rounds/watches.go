package rounds

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lockstep-raft/lockstep/chaos/bench/packagebench"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
)

const (
	// watchStateMB gives the store more keys than there are watchers.
	watchStateMB = 3
	manyWatchers = 1000
	updateRate   = 400 // a second
	// One in watchedEvery updates changes the answer of a distinct watcher.
	watchedEvery = 40
	// endedPerSecond is the number of watches that begin and end for each second of all slices.
	endedPerSecond = 20_000
)

// WatchRow is a figure of Config.Watches.
type WatchRow struct {
	Figure string `json:"figure"`
	// Values has the figure of each system that was measured.
	Values map[string]float64 `json:"values"`
}

// watcher is a store whose keys can be watched.
type watcher interface {
	// watch calls got once it has begun, and with each later value of a key. It returns nil when ctx ends.
	watch(ctx context.Context, key string, got func(value []byte)) error
}

// watchLoad describes one slice of a measurement of watches.
type watchLoad struct {
	watchers int
	// sameKey makes all watch one key, which every update changes.
	sameKey bool
	rate    int // of updates a second
	// every is the number of updates for each one that changes a watched key.
	every  int
	length time.Duration
}

// watchSample has the latencies of a slice's updates. delays are the times from their replies to a watcher's answer.
type watchSample struct {
	sample
	delays []time.Duration
}

func (s *watchSample) add(other watchSample) {
	s.sample.add(other.sample)
	s.delays = append(s.delays, other.delays...)
}

// cpuRate returns milliseconds of CPU time a second.
func (s *watchSample) cpuRate() float64 { return 1000 * s.cpuTime.Seconds() / s.elapsed.Seconds() }

func medianMillis(all []time.Duration) float64 {
	if len(all) == 0 {
		return 0
	}
	return micros(slices.Sorted(slices.Values(all))[len(all)/2]) / 1000
}

// measureWatches starts the Go package and etcd, and measures their watches.
func (b *bench) measureWatches(ctx context.Context) error {
	b.Progress("building the Go package")
	module, err := packagebench.Build(ctx, filepath.Join(b.dir, "store"))
	if err != nil {
		return err
	}

	b.Progress("starting and filling the clusters")
	b.stateMB = watchStateMB
	b.Keys = watchStateMB * 1_000_000 / valueBytes
	b.Node = slices.Concat(b.Node, []string{"--module-cache", filepath.Join(b.dir, "modules")})
	if err := b.startPackage(ctx, lockstepPackage, b.Node, module); err != nil {
		return err
	}
	if err := b.addGeneratedClient(b.ways[0].system); err != nil {
		return err
	}
	if err := b.startEtcd(ctx); err != nil {
		return err
	}
	b.ways = slices.DeleteFunc(b.ways, func(w *way) bool { _, ok := w.store.(watcher); return !ok })

	if err := b.measureEndedWatches(ctx, b.ways[0]); err != nil {
		return err
	}
	return b.compareAllWatches(ctx)
}

func (b *bench) compareAllWatches(ctx context.Context) error {
	type figure struct {
		name string
		of   func(with, without *watchSample) float64
	}
	delay := func(with, _ *watchSample) float64 { return medianMillis(with.delays) }
	addedCPU := func(with, without *watchSample) float64 { return with.cpuRate() - without.cpuRate() }

	for _, c := range []struct {
		load    watchLoad
		figures []figure
	}{
		{watchLoad{watchers: 1, rate: 30, every: 1, length: b.Slice},
			[]figure{{"from an update's reply to one watcher, ms", delay}}},
		{watchLoad{watchers: manyWatchers, length: 8 * b.Slice}, // by default, each poll is renewed once
			[]figure{{"1,000 idle watchers, ms of CPU a second above none", addedCPU}}},
		{watchLoad{watchers: manyWatchers, rate: updateRate, every: watchedEvery, length: 4 * b.Slice},
			[]figure{{"1,000 distinct watchers under 400 updates a second, the same", addedCPU},
				{"from an update's reply to one of those, ms", delay}}},
		{watchLoad{watchers: manyWatchers, sameKey: true, rate: updateRate, every: 1, length: 3 * b.Slice},
			[]figure{{"the median update beside 1,000 watchers of a changing answer, ms",
				func(with, _ *watchSample) float64 { return medianMillis(with.latencies) }},
				{"the same without them, ms",
					func(_, without *watchSample) float64 { return medianMillis(without.latencies) }}}},
	} {
		// etcd would deliver every change to every watcher, 400,000 a second, until its updates time out.
		if c.load.sameKey {
			b.ways = b.ways[:1]
		}

		b.Progress(c.figures[0].name)
		with, without, err := b.compareWatches(ctx, c.load)
		if err != nil {
			return err
		}
		for _, f := range c.figures {
			row := WatchRow{Figure: f.name, Values: map[string]float64{}}
			for i, w := range b.ways {
				row.Values[w.name] = f.of(&with[i], &without[i])
			}
			b.result.Watches = append(b.result.Watches, row)
		}
	}
	return nil
}

// compareWatches alternates between the systems, and between slices with and without watchers.
func (b *bench) compareWatches(ctx context.Context, l watchLoad) (with, without []watchSample, _ error) {
	unwatched := l
	unwatched.watchers = 0
	unwatched.length = min(l.length, 4*b.Slice)

	with, without = make([]watchSample, len(b.ways)), make([]watchSample, len(b.ways))
	for range b.Slices {
		for i, w := range b.ways {
			s, err := w.runWatched(ctx, unwatched, b.Slice)
			if err != nil {
				return nil, nil, err
			}
			without[i].add(s)

			if s, err = w.runWatched(ctx, l, b.Slice); err != nil {
				return nil, nil, err
			}
			with[i].add(s)
		}
	}
	return with, without, nil
}

// runWatched measures one slice. The watchers begin a pause before it. Afterwards, every watcher of an updated key
// must have its last value.
func (w *way) runWatched(ctx context.Context, l watchLoad, pause time.Duration) (s watchSample, _ error) {
	ctx, cancel := context.WithTimeout(ctx, l.length+5*stepTimeout)
	group, ctx := errgroup.WithContext(ctx)
	defer func() { _ = group.Wait() }() // a watcher's error has ended ctx, whose cause it is
	defer cancel()

	var answeredAt sync.Map // by value
	newest := make([]atomic.Value, l.watchers)
	for i := range newest {
		begun := make(chan struct{})
		begin := sync.OnceFunc(func() { close(begun) })
		group.Go(func() error {
			return w.store.(watcher).watch(ctx, l.keyOf(i), func(value []byte) {
				begin()
				if !l.sameKey {
					answeredAt.Store(string(value), time.Now())
				}
				newest[i].Store(string(value))
			})
		})
		ctxwait.Receive(ctx, begun)
	}
	ctxwait.Sleep(ctx, pause)

	before, err := w.system.meter(ctx)
	if err != nil {
		return s, cmp.Or(context.Cause(ctx), err)
	}
	start := time.Now()
	updates, err := w.update(ctx, l)
	s.elapsed = time.Since(start)
	after, meterErr := w.system.meter(ctx)
	if err := cmp.Or(context.Cause(ctx), err, meterErr); err != nil {
		return s, err
	}
	s.cpuTime = after.cpuTime - before.cpuTime

	if err := w.awaitWatchers(ctx, l, updates, newest); err != nil {
		return s, err
	}
	for _, u := range updates {
		s.latencies = append(s.latencies, u.replied.Sub(u.sent))
		if at, found := answeredAt.Load(u.value); found {
			s.delays = append(s.delays, max(0, at.(time.Time).Sub(u.replied)))
		}
	}
	return s, nil
}

func (l watchLoad) keyOf(watcher int) string {
	if l.sameKey {
		watcher = 0
	}
	return "key" + strconv.Itoa(watcher)
}

type timedUpdate struct {
	key, value    string
	sent, replied time.Time
}

// update sends the load's updates at a fixed rate, whether or not the earlier ones have their replies.
func (w *way) update(ctx context.Context, l watchLoad) ([]timedUpdate, error) {
	start := time.Now()
	updates := make([]timedUpdate, int(l.length.Seconds()*float64(l.rate)))
	var writers errgroup.Group
	for i := range updates {
		u := &updates[i]
		u.key = "key" + strconv.Itoa(manyWatchers+rand.IntN(len(w.system.written)-manyWatchers))
		if i%l.every == 0 {
			u.key = l.keyOf(rand.IntN(max(l.watchers, 1)))
		}
		u.value = fmt.Sprintf("%0*x", valueBytes, rand.Uint64())

		ctxwait.Sleep(ctx, time.Until(start.Add(time.Duration(i)*time.Second/time.Duration(l.rate))))
		writers.Go(func() error {
			u.sent = time.Now()
			defer func() { u.replied = time.Now() }()
			return w.store.put(ctx, u.key, []byte(u.value))
		})
	}
	ctxwait.Sleep(ctx, time.Until(start.Add(l.length)))
	return updates, writers.Wait()
}

// awaitWatchers returns once each watcher of an updated key has that key's value.
func (w *way) awaitWatchers(ctx context.Context, l watchLoad, updates []timedUpdate, newest []atomic.Value) error {
	for i := range newest {
		key := l.keyOf(i)
		if !slices.ContainsFunc(updates, func(u timedUpdate) bool { return u.key == key }) {
			continue
		}

		want, err := w.store.get(ctx, key)
		if err != nil {
			return err
		}
		for newest[i].Load() != string(want) {
			if !ctxwait.Sleep(ctx, time.Millisecond) {
				return fmt.Errorf("%s: a watcher of %s lacks its last value: %w", w.name, key, context.Cause(ctx))
			}
		}
	}
	return nil
}

// measureEndedWatches reads the largest replica's memory after one slice's watches have begun and ended, and after all.
func (b *bench) measureEndedWatches(ctx context.Context, w *way) error {
	b.Progress("beginning and ending watches")
	endedPerSlice := int(endedPerSecond * b.Slice.Seconds())
	for slice := 1; slice <= b.Slices; slice++ {
		watches, running := errgroup.WithContext(ctx)
		watches.SetLimit(64)
		for i := range endedPerSlice {
			watches.Go(func() error {
				// One in ten ends while it waits, which also closes its connection.
				ctx, end := context.WithCancel(running)
				defer end()
				got := func([]byte) { end() }
				if i%10 == 0 {
					got = func([]byte) { time.AfterFunc(20*time.Millisecond, end) }
				}
				return w.store.(watcher).watch(ctx, fmt.Sprint("ended", slice, "-", i), got)
			})
		}
		if err := cmp.Or(watches.Wait(), ctx.Err()); err != nil {
			return err
		}
		if slice > 1 && slice < b.Slices {
			continue
		}

		var memory Row
		ctxwait.Sleep(ctx, 3*b.Slice)
		if err := w.system.addMemory(&memory); err != nil {
			return err
		}
		b.result.Watches = append(b.result.Watches, WatchRow{Values: map[string]float64{w.name: memory.Anonymous},
			Figure: fmt.Sprintf("anonymous MiB of the largest replica after %d watches have ended", slice*endedPerSlice)})
	}
	return nil
}

// writeWatches prints the figures of watches as a Markdown table.
func (r *Result) writeWatches(w io.Writer) error {
	text := fmt.Sprintf("| | %s | %s |\n|---|--:|--:|\n", lockstepGenerated, etcdGRPC)
	for _, row := range r.Watches {
		text += "| " + row.Figure
		for _, name := range []string{lockstepGenerated, etcdGRPC} {
			text += " | "
			if value, found := row.Values[name]; found {
				text += strconv.FormatFloat(value, 'f', 1, 64)
			}
		}
		text += " |\n"
	}
	_, err := io.WriteString(w, text)
	return err
}
