package node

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

// founder begins a cluster, or finds the one that there is, for a replica with a new folder.
//
// It asks all members what they have. The replica writes the first membership when a majority, itself included, has no rounds and was told of
// the same members, none that answers was told of others, and none has rounds. Each replica decides this for itself; the membership that they write is the same.
// If a member has rounds, or lost them, there is a cluster: the replica joins it, as one does that has set its log aside, and never founds another.
//
// Of two groups that were told of different members and can reach each other, one at most begins: a replica answers before it asks, so the later of two hears the other. That is why
// it waits long for an answer, unless nobody is there to give one. A member's other list counts until that member names the same one, also while it is silent.
type founder struct {
	members []string // ascending
	self    string
	wait    time.Duration // for an answer
	pause   time.Duration // between two questions
	greeter Greeter
	known   *link.Acquaintances
	// join notes that there is a cluster which the replica joins.
	join   func() error
	logger *slog.Logger
	// enter looks for a cluster whose members were changed (standings.enter).
	enter func() (bool, error)
	// found writes the first membership.
	found func() error

	quit chan struct{}
	loop sync.WaitGroup

	// mu guards waits: for what the replica waits; "" if it does not.
	mu    sync.Mutex
	waits string
}

// heard is what a member has answered: both are nil if it has not.
type heard struct {
	hello *link.Hello
	err   *link.RefusedError
}

func (f *founder) start() { f.loop.Go(f.run) }

// stop lets it ask no more. What is being asked ends with the network; nil does nothing.
func (f *founder) stop() {
	if f != nil {
		close(f.quit)
	}
}

// ended waits until it has ended.
func (f *founder) ended() {
	if f != nil {
		f.loop.Wait()
	}
}

// waitsFor says for what a new replica waits; "" if it does not.
func (f *founder) waitsFor() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.waits
}

func (f *founder) say(waits string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if waits != "" && waits != f.waits {
		f.logger.Info("waits before it is of a cluster", "reason", waits)
	}
	f.waits = waits
}

func (f *founder) run() {
	defer f.say("")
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
		step, waits := f.look()
		select {
		case <-f.quit:
			return
		default:
		}
		switch step {
		case stepFound:
			err := f.found()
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
		f.say(waits)
		pause.Reset(f.pause)
	}
}

// look asks the others, and says what to do and why.
func (f *founder) look() (foundingStep, string) {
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
func (f *founder) ask() map[string]heard {
	var mu sync.Mutex
	var asking sync.WaitGroup
	answers := map[string]heard{}
	for _, id := range f.members {
		if id == f.self {
			continue
		}
		asking.Go(func() {
			hello, err := f.greeter.Ask(raft.ServerAddress(id), f.wait)
			var refused *link.RefusedError
			errors.As(err, &refused)
			mu.Lock()
			defer mu.Unlock()
			answers[id] = heard{hello, refused}
		})
	}
	asking.Wait()
	return answers
}

type foundingStep uint8

const (
	stepWait  foundingStep = 0
	stepFound foundingStep = 1
	stepJoin  foundingStep = 2
)

// decide says what to do with these answers, and why nothing else.
func (f *founder) decide(answers map[string]heard) (step foundingStep, why string) {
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
		return stepFound, ""
	case other != "":
		return stepWait, other
	}
	return stepWait, fmt.Sprintf("no answer from %s: the cluster begins when a majority of %s is there", strings.Join(silent, ", "), strings.Join(f.members, ", "))
}

// rivalHasBegun reports whether a member with another list held a cluster when it was last heard.
func (f *founder) rivalHasBegun() bool {
	return slices.ContainsFunc(f.members, func(id string) bool {
		last := f.known.Heard(id)
		return last != nil && last.Holding != link.HoldsNothing && !slices.Equal(last.Members, f.members)
	})
}

// beginFounding prepares a replica without a log to found a cluster. One that is a cluster by itself, or whose network cannot ask others, founds it
// here. What is left of a replica that belonged to a cluster founds none.
func (m *manager) beginFounding(conf *raft.Config) error {
	if m.cfg.Handshaker != nil {
		m.cfg.Handshaker.Introduce(m.belonging.known)
	}
	if m.belonging.known.Own().Holding != link.HoldsNothing {
		return nil
	}
	first := m.firstMembership()
	if len(first.Servers) == 1 || m.cfg.Handshaker == nil {
		err := m.guards.Bootstrap(conf, first)
		if err != nil && !errors.Is(err, raft.ErrCantBootstrap) {
			return fmt.Errorf("write the first membership: %w", err)
		}
		m.belonging.holds(link.HoldsMembers)
		return nil
	}
	m.guards.Abstain(true)
	m.founder = &founder{members: m.belonging.known.Own().Members, self: m.cfg.ID, wait: m.cfg.PeerTimeout, pause: m.cfg.ElectionTimeout / 20, greeter: m.cfg.Handshaker,
		known: m.belonging.known, join: m.guards.Join, enter: m.standings.enter, logger: m.cfg.Logger, found: func() error { return m.found(first) }, quit: make(chan struct{})}
	return nil
}

// firstMembership is the first entry of a cluster's log. It is the same on every replica.
func (m *manager) firstMembership() (first raft.Configuration) {
	for _, id := range m.belonging.known.Own().Members {
		first.Servers = append(first.Servers, raft.Server{Suffrage: raft.Voter, ID: raft.ServerID(id), Address: raft.ServerAddress(id)})
	}
	return first
}

// found writes the first membership into the log of a replica that runs, and lets it vote. One that has heard of a leader's term, and got nothing
// from that leader, cannot write any more, but it can vote for a replica that has.
func (m *manager) found(first raft.Configuration) error {
	if err := m.raft.BootstrapCluster(first).Error(); err != nil && !errors.Is(err, raft.ErrCantBootstrap) {
		return err
	}
	m.guards.Abstain(false)
	return nil
}
