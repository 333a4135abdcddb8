package machine

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/sources"
)

// The judge attributes a stack of the race detector by the functions named racedX, so they are never inlined. From the
// start of concurrent calls to their end, this file must not synchronize one with another.

// maxGetterCalls limits the calls at a time. Each has two goroutines, and the detector tells only 256 apart.
const maxGetterCalls = 48

// task is one of the concurrent calls. name is set for a reader.
type task struct {
	name string
	call func()
}

// overlap applies the entries of r, with the concurrent calls of its Pairing.
func (s *server) overlap(r *protocol.Request, out *protocol.Response) (err error) {
	defer sources.ShiftClock(r.Now)()
	p, fsm := r.Pairing, s.current.fsm

	write := func() { racedApply(fsm, r.Entries) }
	if p.Restores && p.Later == nil || p.IsSerial {
		write()
	}
	if p.Later != nil {
		write = func() { err = racedRestore(fsm, p.Later) }
	} else if p.Restores {
		to := newMemorySink(r.Now)
		if snapshot, err := fsm.Snapshot(); err != nil || racedPersist(snapshot, to) != nil {
			return nil // the machine may decline, and other checks judge that
		}
		out.Overlapped.Saved = to.written
		write = func() { err = racedRestore(fsm, to.written) }
	}

	readers := s.readers(r)
	for _, t := range readers {
		out.Overlapped.Readers = append(out.Overlapped.Readers, t.name)
		if p.IsSerial {
			t.call()
		}
	}
	if p.IsSerial {
		return nil
	}

	failed := runTogether(append(readers, task{call: write}), p.Pass, out)
	if failed.name != "" && p.Restores && !p.Persists && err == nil {
		// A store that Restore has closed and replaced panics again. The server may never see it in that state.
		// Before a later snapshot, a getter may panic only because its key is still absent.
		panics := func(t task) bool {
			return t.name == failed.name && runTogether([]task{t}, 0, new(protocol.Response)).name != ""
		}
		if p.Later == nil && !panics(failed) {
			out.Overlapped.Panicked = failed.name
			return nil
		}

		out.Panic = ""
		if slices.ContainsFunc(s.getterCalls(p), panics) { // these calls have the new stores
			out.Overlapped.Broken = []string{failed.name}
		}
	}
	if err != nil { // the leader sends its snapshot again
		write()
	}
	return err
}

// runTogether runs tasks, and returns the last that has panicked, which out describes. A lock orders two accesses only
// if the calls run in one order, so passes alternate. Some races need calls that interleave, on several processors.
func runTogether(tasks []task, pass int, out *protocol.Response) (failed task) {
	runtime.GOMAXPROCS(1 + pass/2%2*3)
	panics, stacks := make([]any, len(tasks)), make([]string, len(tasks))

	// The detector forgets the stacks of goroutines that have ended, and then drops their races.
	end := make(chan struct{})
	defer close(end)

	var running sync.WaitGroup
	running.Add(len(tasks))
	for i := range tasks {
		if pass%2 == 1 {
			i = len(tasks) - 1 - i
		}
		go func() {
			defer func() {
				if panics[i] = recover(); panics[i] != nil {
					stacks[i] = sources.UserFrames(0)
				}
				running.Done()
				<-end
			}()
			tasks[i].call()
		}()
		runtime.Gosched()
	}
	running.Wait()

	for i, p := range panics {
		if p != nil {
			failed = tasks[i]
			out.Panic, out.Stack = fmt.Sprint("panic: ", p), stacks[i]
		}
	}
	return failed
}

// readers returns the reading tasks of r. Each makes one call, since the lock of a second would order the first.
func (s *server) readers(r *protocol.Request) (tasks []task) {
	if r.Pairing.Persists {
		snapshot, err := s.current.fsm.Snapshot()
		if err != nil {
			return nil
		}
		to := newMemorySink(r.Now.Add(time.Microsecond))
		return []task{{name: "Persist", call: func() { _ = racedPersist(snapshot, to) }}} // Restore may make it fail
	}

	tasks = s.getterCalls(r.Pairing)
	if r.Pairing.IsSerial {
		return tasks
	}
	rand.New(rand.NewPCG(r.Key, uint64(r.Pairing.Pass))).Shuffle(len(tasks), reflect.Swapper(tasks))
	return slices.Repeat(tasks[:min(len(tasks), maxGetterCalls)], 2)
}

// getterCalls returns a call of each getter with each key that fits its parameters.
func (s *server) getterCalls(p protocol.Pairing) (tasks []task) {
	allKeys := sync.OnceValue(func() []string {
		state, _ := s.Rule.Read(s.current.fsm)
		return slices.Concat(p.Keys, keysIn(state, nil, map[*image.Image]bool{}), []string{"1"})
	})

	for _, receiver := range slices.Concat(s.current.receivers, fieldsOf(s.current.fsm)) {
		name, _, _ := strings.Cut(strings.TrimPrefix(fmt.Sprintf("%T", receiver), "*"), "[")
		for _, g := range p.Getters {
			if g.Type != name {
				continue
			}
			method, keys := reflect.ValueOf(receiver).MethodByName(g.Method), []string{""}
			if !method.IsValid() {
				continue
			} else if method.Type().NumIn() > 0 {
				keys = allKeys()
			}

			for _, key := range keys {
				if _, fits := argumentsOf(method.Type(), key); fits {
					tasks = append(tasks, task{name: g.Name, call: func() { racedGetter(method, key) }})
				}
			}
		}
	}
	return tasks
}

//go:noinline
func racedGetter(method reflect.Value, key string) {
	args, _ := argumentsOf(method.Type(), key) // two calls must not share a slice
	method.Call(args)
}

//go:noinline
func racedApply(fsm raft.FSM, entries []protocol.Entry) {
	for _, e := range entries {
		var members raft.Configuration
		if batching, ok := fsm.(batchingFSM); ok {
			batching.ApplyBatch([]*raft.Log{logOf(e)})
		} else if !e.IsConfiguration() {
			fsm.Apply(logOf(e))
		} else if store, ok := fsm.(configurationStore); ok && json.Unmarshal(e.Members, &members) == nil {
			store.StoreConfiguration(e.Index, members)
		}
	}
}

//go:noinline
func racedPersist(snapshot raft.FSMSnapshot, to memorySink) error {
	defer snapshot.Release()
	return snapshot.Persist(to)
}

//go:noinline
func racedRestore(fsm raft.FSM, data []byte) error {
	return fsm.Restore(&countingReader{wrapped: &source{left: data, maxRead: math.MaxInt}})
}

// memorySink never asks the judge, since the pipe would order Persist with other calls.
type memorySink struct{ *sink }

func newMemorySink(now time.Time) memorySink {
	return memorySink{&sink{created: now, room: math.MaxInt}}
}

// Write lets other calls run, as a disk would.
func (k memorySink) Write(p []byte) (int, error) {
	defer runtime.Gosched()
	return k.sink.Write(p)
}
