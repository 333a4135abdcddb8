package membership

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/node/link"
)

// bootstrapper begins a cluster, or finds the one that there is, for a replica with a new folder.
//
// It asks all members what they have. The replica writes the first membership when a majority, itself included, has no rounds and was told of
// the same members, none that answers was told of others, and none has rounds. Each replica decides this for itself; the membership that they write is the same.
// If a member has rounds, or lost them, there is a cluster: the replica joins it, as one does that has set its log aside, and never founds another.
//
// Of two groups that were told of different members and can reach each other, one at most begins: a replica answers before it asks, so the later of two hears the other. That is why
// it waits long for an answer, unless nobody is there to give one. A member's other list counts until that member names the same one, also while it is silent.
type bootstrapper struct {
	members    []string // ascending
	self       string
	wait       time.Duration // for an answer
	pause      time.Duration // between two questions
	handshaker Handshaker
	known      *link.Acquaintances
	// join notes that there is a cluster which the replica joins.
	join   func() error
	logger *slog.Logger
	// enter looks for a cluster whose members were changed (standings.enter).
	enter func() (bool, error)
	// bootstrap writes the first membership.
	bootstrap func() error

	quit chan struct{}
	loop sync.WaitGroup

	// mu guards waits: for what the replica waits; "" if it does not.
	mu    sync.Mutex
	waits string
}

// handshakeResult is what a member has answered: both are nil if it has not.
type handshakeResult struct {
	hello *link.Hello
	err   *link.RefusedError
}

func (f *bootstrapper) start() { f.loop.Go(f.run) }

// stop lets it ask no more. What is being asked ends with the network; nil does nothing.
func (f *bootstrapper) stop() {
	if f != nil {
		close(f.quit)
	}
}

// ended waits until it has ended.
func (f *bootstrapper) ended() {
	if f != nil {
		f.loop.Wait()
	}
}

// waitsFor says for what a new replica waits; "" if it does not.
func (f *bootstrapper) waitsFor() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.waits
}

func (f *bootstrapper) setWaiting(waits string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if waits != "" && waits != f.waits {
		f.logger.Info("waits before it is of a cluster", "reason", waits)
	}
	f.waits = waits
}

func (f *bootstrapper) run() {
	defer f.setWaiting("")
	pause := time.NewTimer(0)
	defer pause.Stop()
	for {
		select {
		case <-pause.C:
		case <-f.quit:
			return
		}
		if f.known.Own().Holding != link.HoldsNothing { // a leader came first
			return
		}
		step, waits := f.poll()
		select {
		case <-f.quit:
			return
		default:
		}
		switch step {
		case stepBootstrap:
			err := f.bootstrap()
			if err == nil {
				f.logger.Info("founded the cluster", "members", strings.Join(f.members, ", "))
				return
			}
			waits = fmt.Sprintf("the first membership could not be written: %v", err)
		case stepJoin:
			if err := f.join(); err != nil {
				waits = fmt.Sprintf("%s; that could not be noted: %v", waits, err)
				break
			}
			f.logger.Info("joins the cluster that there is", "reason", waits)
			return
		}
		f.setWaiting(waits)
		pause.Reset(f.pause)
	}
}

// poll asks the others, and says what to do and why.
func (f *bootstrapper) poll() (bootstrapStep, string) {
	entered, err := f.enter()
	if err != nil {
		return stepWait, err.Error()
	}
	answers := f.ask() // also ends the mismatch with those that heard of this replica before it was added
	if entered || f.known.Own().Settled {
		return stepJoin, "it is a member"
	}
	return f.decide(answers)
}

// ask asks all other members at once.
func (f *bootstrapper) ask() map[string]handshakeResult {
	var mu sync.Mutex
	var asking sync.WaitGroup
	answers := map[string]handshakeResult{}
	for _, id := range f.members {
		if id == f.self {
			continue
		}
		asking.Go(func() {
			hello, err := f.handshaker.Ask(raft.ServerAddress(id), f.wait)
			var refused *link.RefusedError
			errors.As(err, &refused)
			mu.Lock()
			defer mu.Unlock()
			answers[id] = handshakeResult{hello, refused}
		})
	}
	asking.Wait()
	return answers
}

type bootstrapStep uint8

const (
	stepWait      bootstrapStep = 0
	stepBootstrap bootstrapStep = 1
	stepJoin      bootstrapStep = 2
)

// decide says what to do with these answers, and why nothing else.
func (f *bootstrapper) decide(answers map[string]handshakeResult) (step bootstrapStep, why string) {
	agree, begun, silent, joins, other := 1, false, []string{}, "", ""
	for _, id := range f.members {
		a, last := answers[id], f.known.Heard(id)
		switch {
		case id == f.self:
		case a.hello != nil && a.hello.Cluster == f.known.Own().Cluster && !slices.Equal(a.hello.Members, f.members):
			other = a.err.Error()
			if a.hello.Settled && !slices.Contains(a.hello.Members, f.self) {
				other += ", or add this replica with cluster member add"
			}
		case a.hello == nil && last != nil && !slices.Equal(last.Members, f.members):
			other = fmt.Sprintf("node %s was told of the members %s, and does not answer now: start it with the same --peer names, "+
				"or restart this replica to begin without it", id, strings.Join(last.Members, ", "))
		case a.err != nil:
			silent = append(silent, fmt.Sprintf("%s (%s)", id, a.err.Reason))
		case a.hello == nil:
			silent = append(silent, id)
		case a.hello.Settled || a.hello.Holding == link.HoldsRounds || a.hello.Holding == link.LostRounds:
			joins = fmt.Sprintf("node %s is of a cluster with rounds", id)
		default:
			agree++
			begun = begun || a.hello.Holding == link.HoldsMembers
		}
	}
	switch {
	case joins != "":
		return stepJoin, joins
	case agree > len(f.members)/2 && (other == "" || begun && !f.rivalHasBegun()): // what has begun needs this replica
		return stepBootstrap, ""
	case other != "":
		return stepWait, other
	}
	return stepWait, fmt.Sprintf("no answer from %s: the cluster begins when a majority of %s is there", strings.Join(silent, ", "), strings.Join(f.members, ", "))
}

// rivalHasBegun reports whether a member with another list held a cluster when it was last heard.
func (f *bootstrapper) rivalHasBegun() bool {
	return slices.ContainsFunc(f.members, func(id string) bool {
		last := f.known.Heard(id)
		return last != nil && last.Holding != link.HoldsNothing && !slices.Equal(last.Members, f.members)
	})
}

// PrepareBootstrap prepares a replica without a log to found a cluster. One that is a cluster by itself, or whose network cannot ask others, founds it
// here. What is left of a replica that belonged to a cluster founds none.
func (m *Manager) PrepareBootstrap(conf *raft.Config) error {
	if m.cfg.Handshaker != nil {
		m.cfg.Handshaker.Introduce(m.identity.known)
	}
	if m.identity.known.Own().Holding != link.HoldsNothing {
		return nil
	}
	first := m.firstMembership()
	if len(first.Servers) == 1 || m.cfg.Handshaker == nil {
		err := m.guards.Bootstrap(conf, first)
		if err != nil && !errors.Is(err, raft.ErrCantBootstrap) {
			return fmt.Errorf("write the first membership: %w", err)
		}
		m.identity.setHolding(link.HoldsMembers)
		return nil
	}
	m.guards.Abstain(true)
	m.bootstrapper = &bootstrapper{members: m.identity.known.Own().Members, self: m.cfg.ID, wait: m.cfg.PeerTimeout, pause: m.cfg.ElectionTimeout / 20, handshaker: m.cfg.Handshaker,
		known: m.identity.known, join: m.guards.Join, enter: m.view.enter, logger: m.cfg.Logger, bootstrap: func() error { return m.bootstrap(first) }, quit: make(chan struct{})}
	return nil
}

// firstMembership is the first entry of a cluster's log. It is the same on every replica.
func (m *Manager) firstMembership() (first raft.Configuration) {
	for _, id := range m.identity.known.Own().Members {
		first.Servers = append(first.Servers, raft.Server{Suffrage: raft.Voter, ID: raft.ServerID(id), Address: raft.ServerAddress(id)})
	}
	return first
}

// bootstrap writes the first membership into the log of a replica that runs, and lets it vote. One that has heard of a leader's term, and got nothing
// from that leader, cannot write any more, but it can vote for a replica that has.
func (m *Manager) bootstrap(first raft.Configuration) error {
	if err := m.raft.BootstrapCluster(first).Error(); err != nil && !errors.Is(err, raft.ErrCantBootstrap) {
		return err
	}
	m.guards.Abstain(false)
	return nil
}
