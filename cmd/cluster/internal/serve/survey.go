package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/ctl"
	"github.com/lockstep-raft/lockstep/node"
)

// survey is the condition of a starting cluster, according to its replicas.
type survey struct {
	member  string // the address of the first member
	led     bool   // all members run and follow one leader
	failure error  // the reasons of the replicas that have failed or keep dying, or nil
	final   bool   // failure is set, and waiting would add nothing to it

	// crashLoops describes the replicas that have died repeatedly in a round, and have yet to finish it.
	// lacksMajority is set if the others are too few.
	crashLoops    []string
	lacksMajority bool
	// deaths has the count that each replica in a crash loop reported first, and diedAgain those whose count has risen.
	deaths    map[string]int
	diedAgain map[string]bool
}

// update asks the replicas for their status. An earlier failure is kept if its replica does not answer.
func (s *survey) update(ctx context.Context, client *node.Client, nodes []string) {
	var running, failed []node.StatusReport
	s.member, s.led, s.final = "", false, false
	answered := true
	for _, address := range nodes {
		r, err := client.Status(ctx, address)
		switch {
		case err != nil:
			answered = false
			continue
		case r.State == node.StateRemoved:
			continue
		case r.State == node.StateFailed:
			failed = append(failed, r)
		default:
			running = append(running, r)
		}
		s.member = cmp.Or(s.member, address)
	}
	if len(failed) > 0 {
		s.final, s.failure = failureOf(failed, running, answered)
		return
	}

	loops, rescue := ctl.CrashLoopAdvice(running)
	s.crashLoops, s.lacksMajority = loops, rescue != nil
	if loops != nil {
		s.failure = errors.New(strings.Join(slices.Concat(loops, rescue), "\n"))
	} else if answered {
		s.failure = nil
	}

	// Earlier deaths do not end the wait, since the replicas may have more memory now.
	s.countDeaths(running)
	if 2*len(s.diedAgain) > len(nodes) {
		s.final = s.lacksMajority
		return
	}
	s.led = answered && !slices.ContainsFunc(running, func(r node.StatusReport) bool {
		return r.Leader == "" || r.Leader != running[0].Leader
	})
}

func (s *survey) countDeaths(reports []node.StatusReport) {
	if s.deaths == nil {
		s.deaths, s.diedAgain = map[string]int{}, map[string]bool{}
	}
	for _, r := range reports {
		first, isKnown := s.deaths[r.Node]
		switch {
		case r.CrashLoop == nil && r.State == node.StateRunning: // it has finished the round
			delete(s.diedAgain, r.Node)
		case r.CrashLoop == nil:
		case !isKnown:
			s.deaths[r.Node] = r.CrashLoop.Deaths
		case r.CrashLoop.Deaths > first:
			s.diedAgain[r.Node] = true
		}
	}
}

// surveyOnce asks the replicas for their status, for at most a second.
func surveyOnce(ctx context.Context, nodes []string) (s survey) {
	client, err := node.NewClient(node.ClientConfig{Addresses: nodes})
	if err != nil {
		return s
	}
	defer client.Close()

	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	s.update(ctx, client, nodes)
	return s
}

// warn names the replicas that keep dying in one round, in a cluster that is ready without them.
func (s survey) warn(stderr io.Writer) {
	for _, line := range s.crashLoops {
		cli.Println(stderr, "warning:", line)
	}
}

// failureOf returns the reasons of the failed replicas, after the rescue commands if a majority has failed in one
// round. final is false while the running replicas may yet fail in that round too.
func failureOf(failed, running []node.StatusReport, allAnswered bool) (final bool, failure error) {
	var lines []string
	if allAnswered {
		lines = ctl.HaltAdvice(slices.Concat(failed, running))
	}
	// The reasons come last: a hint about host limits may be appended to the error, and would corrupt a command.
	var newest uint64
	for _, r := range failed {
		lines = append(lines, fmt.Sprintf("%s has failed: %s", r.Node, r.Reason))
		newest = max(newest, r.Round)
	}
	passed := !slices.ContainsFunc(running, func(r node.StatusReport) bool { return r.Round <= newest })
	return allAnswered && (passed || len(failed) > len(running)), errors.New(strings.Join(lines, "\n"))
}
