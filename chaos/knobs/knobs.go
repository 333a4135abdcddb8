package knobs

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/node"
)

// setting is a knob with its number.
type setting struct {
	*knob
	n int
}

// parse reads plan.Options.Knobs.
func parse(text string) ([]setting, error) {
	if text == "" {
		return nil, nil
	}
	var settings []setting
	for pair := range strings.SplitSeq(text, ",") {
		name, number, _ := strings.Cut(pair, ":")
		i := slices.IndexFunc(table, func(k knob) bool { return k.name == name })
		if i < 0 {
			return nil, fmt.Errorf("unknown knob %q: want one of %s", name, strings.Join(names(), ", "))
		}
		k := &table[i]
		n, err := strconv.Atoi(number)
		if err != nil || n < k.least || n > k.most {
			return nil, fmt.Errorf("knob %q: want a whole number from %d to %d", pair, k.least, k.most)
		}
		if slices.ContainsFunc(settings, func(s setting) bool { return s.knob == k }) {
			return nil, fmt.Errorf("knob %s appears twice", name)
		}
		settings = append(settings, setting{k, n})
	}
	return settings, nil
}

func names() (all []string) {
	for _, k := range table {
		all = append(all, k.name)
	}
	return all
}

// Validate reports the unknown knobs of a plan's replicas, and numbers that are out of range.
func Validate(p *plan.Plan) error {
	var errs []error
	for i, o := range p.Replicas {
		if _, err := parse(o.Knobs); err != nil {
			errs = append(errs, fmt.Errorf("replica %d: %w", i+1, err))
		}
	}
	return errors.Join(errs...)
}

// apply sets the knobs that belong in config, a pointer. It panics if they have not passed Validate.
func apply(o plan.Options, layer plan.Layer, config any) {
	settings, err := parse(o.Knobs)
	if err != nil {
		panic(err)
	}
	for _, s := range settings {
		if s.appliesTo(layer) {
			s.set(config, s.n)
		}
	}
}

// tieredWarmup is the time from each start of a real replica with opt=tiered to its switch of compilers.
const tieredWarmup = 700 * time.Millisecond

// Node returns a node's configuration with the replica's knobs set, also for the components that the node opens.
func Node(o plan.Options, layer plan.Layer, config node.Config) node.Config {
	apply(o, layer, &config)
	config.Wrap.Configure = func(component any) {
		apply(o, layer, component)

		// With the usual warm-up, a run would end before the switch. It would not switch at all with a warm cache.
		if engine, ok := component.(*canister.EngineConfig); ok && o.Opt == string(canister.OptTiered) {
			engine.Warmup = tieredWarmup
		}
	}
	return config
}

// With returns the configuration of a component that the simulator opens itself, with the replica's knobs set.
func With[C any](o plan.Options, config C) C {
	apply(o, plan.Sim, &config)
	return config
}

// Generate gives random knobs to the replicas of a plan. Each knob is on in half of the plans. There, each replica
// chooses its own number, or in one case of four keeps the default. builtin says whether the plan's own workload runs.
func Generate(random *rand.Rand, p *plan.Plan, layer plan.Layer, builtin bool) {
	for _, k := range table {
		random := random
		if k.stream != 0 {
			random = rand.New(rand.NewPCG(p.Seed, k.stream))
		}

		// Few replicas have a given tracker, so its knobs are on in every plan.
		on := k.trackers != nil || random.IntN(2) != 0
		if !on || !k.appliesTo(layer) || k.builtinOnly && !builtin {
			continue
		}

		for i := range p.Replicas {
			o := &p.Replicas[i]
			affected := k.trackers == nil || slices.Contains(k.trackers, o.Tracker)
			if affected && random.IntN(4) > 0 {
				pair := fmt.Sprintf("%s:%d", k.name, k.values[random.IntN(len(k.values))])
				o.Knobs = strings.TrimPrefix(o.Knobs+","+pair, ",")
			}
		}
	}
}
