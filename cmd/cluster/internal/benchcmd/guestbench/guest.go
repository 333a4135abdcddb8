package guestbench

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/testdata"
)

// A Guest is a set of canisters and the updates to send them.
type Guest struct {
	name    string
	modules []workload.Module
	// fill is the number of messages that build the state. steady is the default number for each later phase.
	fill, steady int
	// needs estimates the bytes of memory that the measurement takes; 0 means unknown.
	needs uint64
	// updates returns a function that yields the guest's updates, from the first.
	updates func() func() fsm.Message
}

// builtIn is one of the soak test's maps from numbers to values of valueBytes.
type builtIn struct {
	name, file string
	// turnover is the length of a phase of overwrites, as a fraction of the keys. It spans at least one period of the
	// collector. Go collects when its heap has doubled, and an overwrite leaves only the old value as garbage.
	turnover float64
	// footprint is the benchmark's peak memory, as a multiple of the values' size. Both sides hold the guest's heap,
	// and so does the replica's page store.
	footprint uint64
}

var builtIns = []builtIn{
	{"motoko", "guest/soak/motoko-enhanced.wasm", 0.25, 27},
	{"rust", "guest/soak/rust.wasm", 0.25, 5},
	{"go", "guest/soak/go/map.wasm.gz", 1.25, 12},
}

const (
	valueBytes = 256
	// stride orders the keys of the fill, as in the soak test. It is a prime.
	stride = 7919
	// leastMessages is the default length of a phase for a short workload file.
	leastMessages = 10_000
)

// Names lists the built-in guests.
func Names() (names []string) {
	for _, b := range builtIns {
		names = append(names, b.name)
	}
	return names
}

// BuiltIn returns the map in the named language. Its messages first add keys until the values take stateBytes, and then
// overwrite uniformly random keys.
func BuiltIn(name string, stateBytes int) (*Guest, error) {
	i := slices.Index(Names(), name)
	if i < 0 {
		return nil, fmt.Errorf("unknown guest %q: want some of %s", name, strings.Join(Names(), ", "))
	}
	file, err := testdata.FS.ReadFile(builtIns[i].file)
	if err != nil {
		return nil, err
	}
	module, err := workload.ParseModule(name, file)
	if err != nil {
		return nil, err
	}
	keys := max(stateBytes/valueBytes, 1)
	if keys%stride == 0 {
		keys++ // so that the fill visits every key
	}
	g := &Guest{name: name, modules: []workload.Module{module}, fill: keys,
		steady: max(int(float64(keys)*builtIns[i].turnover), 1), needs: uint64(stateBytes) * builtIns[i].footprint}
	g.updates = func() func() fsm.Message {
		random, sent := rand.New(rand.NewPCG(1, 1)), 0
		return func() fsm.Message {
			key := sent * stride % keys
			if sent++; sent > keys {
				key = random.IntN(keys)
			}
			return fsm.Message{Kind: fsm.KindUpdate, Canister: name, Method: "put", Arg: candidPair(key, sent)}
		}
	}
	return g, nil
}

// candidPair encodes (nat32, nat32).
func candidPair(a, b int) []byte {
	arg := append(make([]byte, 0, 16), "DIDL\x00\x02\x79\x79"...)
	return binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(arg, uint32(a)), uint32(b))
}

// FromLoad returns a guest that sends the updates of a load. The first pass through its workload is the fill. Queries,
// lifecycle changes and management calls are left out.
func FromLoad(load *workload.Load) (*Guest, error) {
	w, modules, err := load.Open("")
	if err != nil {
		return nil, err
	}
	names := map[string]bool{}
	for _, m := range modules {
		names[m.Name] = true
	}
	isUpdate := func(m workload.Message) bool { return !m.Query && m.Change == 0 && names[m.Canister] }
	const seed = 1
	g := &Guest{name: strings.Join(load.Canisters(), ","), modules: modules}
	if w.Len() > MaxMessages {
		return nil, fmt.Errorf("workload %s has %d messages: want at most %d", w.Name(), w.Len(), MaxMessages)
	}
	for i := range w.Len() {
		if isUpdate(w.Message(seed, i)) {
			g.fill++
		}
	}
	if g.fill == 0 {
		return nil, errors.New("the workload has no updates, and only updates are measured")
	}
	g.steady = max(g.fill, leastMessages)
	g.updates = func() func() fsm.Message {
		stream := w.Stream(seed, 0, 1)
		return func() fsm.Message {
			m := stream.Next()
			for !isUpdate(m) {
				m = stream.Next()
			}
			return fsm.Message{Kind: fsm.KindUpdate, Canister: m.Canister, Method: m.Method, Arg: m.Arg,
				Caller: m.Caller}
		}
	}
	return g, nil
}
