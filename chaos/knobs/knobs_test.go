package knobs

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/raftguard"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// configs holds every configuration that has knobs.
type configs struct {
	node        node.Config
	guards      raftguard.Config
	machine     fsm.Config
	checkpoints snapshot.Config
}

// configure returns the configurations of a node with the given knobs.
func configure(text string, layer plan.Layer) (c configs) {
	c.checkpoints = snapshot.Config{Dir: "checkpoints"}
	c.node = Node(plan.Options{Knobs: text}, layer, node.Config{})
	for _, component := range []any{&c.guards, &c.machine, &c.checkpoints} {
		c.node.Wrap.Configure(component)
	}
	c.node.Wrap.Configure = nil // functions are never deeply equal
	return c
}

// Every number that a plan may hold changes a configuration, and leaves it valid.
func TestKnobsReachTheirConfigurations(t *testing.T) {
	for _, k := range table {
		for _, n := range append([]int{k.least, k.most}, k.values...) {
			text := fmt.Sprintf("%s:%d", k.name, n)
			c := configure(text, plan.Sim)
			if reflect.DeepEqual(c, configure("", plan.Sim)) {
				t.Errorf("%s changes nothing", text)
			}
			if ignored := !reflect.DeepEqual(c, configure(text, plan.Real)); ignored != k.simOnly {
				t.Errorf("%s: ignored by real replicas: %v", text, ignored)
			}
			if got := With(plan.Options{Knobs: text}, fsm.Config{}); !reflect.DeepEqual(got, c.machine) {
				t.Errorf("%s: the simulator's state machine has %+v, a node's %+v", text, got, c.machine)
			}
			c.checkpoints.Hashing = fsm.Hashing()
			if storeErr, err := c.machine.Store.Validate(), c.checkpoints.Validate(); storeErr != nil || err != nil {
				t.Errorf("%s: %v, %v", text, storeErr, err)
			}
		}
	}
}

func TestInvalidKnobs(t *testing.T) {
	for text, want := range map[string]string{
		"overlay:3":             `replica 2: unknown knob "overlay": want one of append-bytes, `,
		"overlays:1":            `replica 2: knob "overlays:1": want a whole number from 2 to 56`,
		"overlays:57":           `replica 2: knob "overlays:57": want a whole number from 2 to 56`,
		"states":                `replica 2: knob "states": want a whole number`,
		"overlays:2,overlays:3": `replica 2: knob overlays appears twice`,
	} {
		err := Validate(&plan.Plan{Replicas: []plan.Options{{}, {Knobs: text}}})
		if err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}

// Each knob is off in some plans, and differs between the replicas of others.
func TestGenerateMixesKnobs(t *testing.T) {
	off, mixed := map[string]bool{}, map[string]bool{}
	for seed := range uint64(40) {
		p := &plan.Plan{Seed: seed, Replicas: []plan.Options{{Tracker: "adaptive"}, {}, {}}}
		Generate(rand.New(rand.NewPCG(seed, 0)), p, plan.Sim, true)
		if err := Validate(p); err != nil {
			t.Fatal(err)
		}
		for _, name := range names() {
			n := strings.Count(p.String(), name+":")
			off[name], mixed[name] = off[name] || n == 0, mixed[name] || n == 1 || n == 2
		}
	}
	for _, name := range names() {
		if !off[name] || !mixed[name] {
			t.Errorf("%s: off in some plan: %v; on for only some replicas: %v", name, off[name], mixed[name])
		}
	}
}

// A user's program is mapped in some plans. That takes no number from the source of the other choices.
func TestGenerateMapsAUsersProgram(t *testing.T) {
	mapped := 0
	for seed := range uint64(40) {
		var replicas [2]string
		for i, stream := range []uint64{0, 1} {
			p := &plan.Plan{Seed: seed, Replicas: make([]plan.Options, 1)}
			Generate(rand.New(rand.NewPCG(seed, stream)), p, plan.Sim, false)
			_, replicas[i], _ = strings.Cut(p.Replicas[0].Knobs, "map-quiet")
		}
		if replicas[0] != replicas[1] {
			t.Errorf("seed %d: the knob depends on the other choices: %q", seed, replicas)
		}
		if replicas[0] != "" {
			mapped++
		}
	}
	if mapped == 0 || mapped == 40 {
		t.Errorf("%d of 40 plans map the state", mapped)
	}
}
