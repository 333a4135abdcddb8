package playback

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
)

// Clock is the clock of a simulated cluster's rounds. Its methods must not block.
type Clock interface {
	Now() time.Time
	// Skip moves the clock forward. It returns how long it takes until rounds have the new time.
	Skip(time.Duration) (delay time.Duration)
}

const (
	// One in generatedEvery messages is generated, for the methods and arguments that the corpus lacks.
	generatedEvery = 8
	// maxWidth bounds the sequences that are played at a time besides a recipe, unless all of them wait for answers.
	maxWidth = 3
	// maxYields bounds the calls of other sequences before a wait ends.
	maxYields = 24
)

// Player interleaves the sequences of a script, for all clients of one run.
type Player struct {
	script Script
	clock  Clock // nil in real time
	width  int
	// recipes holds those of each method, and methods its keys in order.
	recipes map[string][]recipe
	methods []string

	// mu guards the fields below, and the tracks.
	mu     sync.Mutex
	random *rand.Rand
	tracks []*track
	// directed is the track that plays a recipe, or nil. served counts each method's successes and recipes.
	directed *track
	served   map[string]int
	waits
	slow slowCalls
	// Only the precedents of unitTests change.
	unitTests
}

// NewPlayer returns the player of a script from Script.Encode. With a nil clock, it leaves out the waits. modules
// describe the commands that methods take in bytes.
func NewPlayer(script []byte, seed uint64, clock Clock, modules []workload.Module) (*Player, error) {
	p := &Player{clock: clock, random: rand.New(rand.NewPCG(seed, 0x706c6179))}
	if err := json.Unmarshal(script, &p.script); err != nil {
		return nil, fmt.Errorf("decode the corpus: %w", err)
	}
	p.script = slices.DeleteFunc(p.script, func(s Sequence) bool {
		return !slices.ContainsFunc(s, func(step Step) bool { return step.Method != "" })
	})
	p.script.decodeCommands(modules)
	p.unitTests = newUnitTests(p.script)
	p.waits = newWaits(p.tests.limitedTests())
	if clock != nil { // in real time, the run ends on time however slow its calls are
		p.slow = newSlowCalls(p.script)
	}
	p.width = 1 + p.random.IntN(maxWidth)
	p.recipes, p.served = p.script.recipes(), map[string]int{}
	p.methods = slices.Sorted(maps.Keys(p.recipes))
	if len(p.methods) > 0 {
		p.width++
	}
	return p, nil
}

func (p *Player) now() time.Time {
	if p.clock == nil {
		return time.Now()
	}
	return p.clock.Now()
}

// start adds a track. One track always plays a recipe, since whole sequences spend most calls on the easy methods.
func (p *Player) start() (t *track) {
	if p.directed == nil && len(p.methods) > 0 {
		t = newTrack(p.chooseRecipe(), p.now())
		p.directed = t
	} else {
		t = newTrack(p.chooseSequence(), p.now())
	}
	p.tracks = append(p.tracks, t)
	return t
}

// chooseRecipe returns the successful calls of a recipe for the method that has succeeded least. Each recipe counts as
// a success, so that a method which cannot succeed here leaves turns to the others.
func (p *Player) chooseRecipe() Sequence {
	method := slices.MinFunc(p.methods, func(a, b string) int { return p.served[a] - p.served[b] })
	p.served[method]++

	list := p.recipes[method]
	if p.random.IntN(4) > 0 {
		list = list[:min(len(list), shortRecipes)]
	}
	return list[p.random.IntN(len(list))].steps(p.script)
}

// chooseSequence returns most steps of a random sequence. They begin with a call.
func (p *Player) chooseSequence() Sequence {
	// Most calls of a search fail, and a run has time for only a few hundred. But a failed call may matter too, most of
	// all the last one, which reached new code. Leaving out some successful calls leads to states that the search did
	// not save.
	candidates := p.candidates()
	sequence := candidates[p.random.IntN(len(candidates))]
	dropFailed := []float64{0, 0.5, 0.9, 0.9}[p.random.IntN(4)]
	dropOthers := []float64{0, 0, 0.1, 0.3}[p.random.IntN(4)]
	var steps Sequence
	for i, step := range sequence {
		drop := dropOthers
		if !step.Succeeded {
			drop = dropFailed
		}
		if i >= len(sequence)-2 || p.random.Float64() >= drop {
			steps = append(steps, step)
		}
	}
	if steps[0].Method == "" {
		return sequence
	}
	return steps
}

// pick returns an idle track for the next step. A long wait would end the deadlines of the other sequences, so a track
// that waits lets them go first for a while.
func (p *Player) pick() *track {
	if len(p.tracks) < p.width || p.directed == nil && len(p.methods) > 0 {
		return p.start()
	}

	now := p.now()
	var ready []*track
	var soonest *track
	for _, t := range p.tracks {
		switch {
		case t.busy:
		case p.clock == nil || t.wait(now) <= 0:
			ready = append(ready, t)
		case p.mustLetOthersGo(t, now):
		case t.yields == 0:
			return t
		default:
			t.yields--
			if soonest == nil || t.wait(now) < soonest.wait(now) {
				soonest = t
			}
		}
	}

	switch {
	case len(ready) > 0:
		return ready[p.random.IntN(len(ready))]
	case soonest != nil:
		return soonest
	}
	return p.start()
}

// advance ends the first step of t, and after the last one the track.
func (p *Player) advance(t *track) {
	t.steps = t.steps[1:]
	t.retries = 0
	t.yields = p.random.IntN(maxYields)
	if len(t.steps) > 0 {
		return
	}

	p.tracks = slices.DeleteFunc(p.tracks, func(other *track) bool { return other == t })
	if p.directed == t {
		p.directed = nil
	}
}

// take reserves a track and returns its call, which is to be sent after the delay. It returns no track if the client is
// to send a generated message.
func (p *Player) take() (t *track, m workload.Message, delay time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.script) == 0 || p.random.IntN(generatedEvery) == 0 {
		return nil, m, 0
	}

	t = p.pick()
	p.skipRefused(t)
	delay = p.endWait(t)
	step := t.steps[0]
	charge, isAffordable := p.slow.chargeFor(&step)
	if !isAffordable {
		p.adopt(t)
	}
	if step.Method == "" || !isAffordable {
		p.advance(t)
		return nil, m, delay
	}

	t.busy = true
	t.charge = charge
	p.slow.reserve(&step, charge)
	p.chooseRenewed(t)
	return t, workload.Message{Canister: step.Canister, Method: step.Method, Query: step.Query, Caller: step.Caller,
		Arg: step.message(t.argument(p.now().Add(delay), p.random), t.issued)}, delay
}

// release ends the call of a track.
func (p *Player) release(t *track, r fsm.Result) {
	p.mu.Lock()
	defer p.mu.Unlock()
	t.busy = false
	p.slow.settle(&t.steps[0], t.charge, r)

	switch {
	case r.Status == 0: // it may have run, so it is not repeated
	case isSuccess(r):
		t.learn(r.Reply)
		p.served[t.steps[0].title()]++
		p.noteSuccess(t, r.Reply)
	case t.mayRetry():
		t.retries++
		return
	default:
		p.adopt(t)
	}
	p.advance(t)
}

func isSuccess(r fsm.Result) bool {
	return r.Status != 0 && callresult.Of(r.Status.String(), r.Reply, nil) == callresult.Succeeded
}

// Client is one client's source of messages. It implements workload.Messages.
type Client struct {
	player    *Player
	generated func() workload.Message
	track     *track // of the message in flight, or nil
}

// Client returns a new client. It takes some of its messages from generated.
func (p *Player) Client(generated func() workload.Message) *Client {
	return &Client{player: p, generated: generated}
}

// Next returns the next message. In a simulation it may sleep for a moment, while the clock moves.
func (c *Client) Next() workload.Message {
	c.Answered(fsm.Result{})

	// A method without tests keeps all the calls that it would get without a corpus.
	generated := c.generated
	if c.player.hasOnlyTests() {
		m := c.generated()
		if !c.player.isTested(m) {
			return m
		}
		generated = func() workload.Message { return m }
	}

	t, m, delay := c.player.take()
	if delay > 0 {
		time.Sleep(delay)
	}
	if c.track = t; t == nil {
		return generated()
	}
	return m
}

// Answered reports the result of the last message, which lets its sequence go on. The status is 0 if it has none.
func (c *Client) Answered(r fsm.Result) {
	if c.track != nil {
		c.player.release(c.track, r)
		c.track = nil
	}
}
