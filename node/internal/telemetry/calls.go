package telemetry

import (
	"bytes"
	"strings"
	"sync"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
)

// maxCountedMethods bounds Calls, which keeps the methods of deleted programs too.
const maxCountedMethods = 10_000

// Calls counts the calls that methods have run on this replica since it started. It is no part of the replicated state.
// The zero value is ready for use, and safe for concurrent use.
type Calls struct {
	mu     sync.Mutex
	counts map[method]*MethodCalls
}

type method struct{ program, export string }

// MethodCalls has the counts of one method. Calls includes the other two, and Panics the calls that ran out of fuel.
type MethodCalls struct {
	Program string `json:"program"`
	Export  string `json:"export"`
	Calls   uint64 `json:"calls"`
	Errors  uint64 `json:"errors"`
	Panics  uint64 `json:"panics"`
}

// CountRound counts the updates of a round. It is an fsm.Config.OnRound. A retry counts only in the round of its
// original, where their results are equal.
func (c *Calls) CountRound(round *fsm.Round, applied *fsm.RoundResult) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range applied.Results {
		msg, result := &round.Messages[i], &applied.Results[i]
		if isRetry := result.Round < applied.Round; msg.Kind == fsm.KindUpdate && !isRetry {
			c.count(method{msg.Canister, msg.Method}, result)
		}
	}
}

// CountQuery counts a client's query.
func (c *Calls) CountQuery(q *fsm.Query, result *fsm.Result) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.count(method{q.Canister, q.Method}, result)
}

func (c *Calls) count(m method, result *fsm.Result) {
	// With any other status the method has not run, and may not exist.
	panicked := result.Status == fsm.StatusTrapped || result.Status == fsm.StatusOutOfFuel
	if !panicked && result.Status != fsm.StatusReplied {
		return
	}

	counts := c.counts[m]
	if counts == nil {
		if len(c.counts) == maxCountedMethods {
			return
		}
		if c.counts == nil {
			c.counts = map[method]*MethodCalls{}
		}
		m = method{strings.Clone(m.program), strings.Clone(m.export)} // they may be parts of a large request
		counts = &MethodCalls{Program: m.program, Export: m.export}
		c.counts[m] = counts
	}

	counts.Calls++
	if panicked {
		counts.Panics++
	} else if isGoError(result.Reply) {
		counts.Errors++
	}
}

// errCase is the ID of the Candid case Err, as a table of types has it.
var errCase = []byte("\xc5\xfe\xd2\x01")

// isGoError reports whether a reply is a Go method's error. It runs for every call, so it decodes few replies.
func isGoError(reply []byte) bool {
	if inJSON, isJSON := codec.ParseJSONReply(reply); isJSON {
		return inJSON.Failed
	}
	const maxTableBytes = 4096
	mayBeError := bytes.Contains(reply[:min(len(reply), maxTableBytes)], errCase)
	return mayBeError && callresult.Of(fsm.StatusReplied.String(), reply, nil) == callresult.ErrorReply
}

// All returns the counts, in no order.
func (c *Calls) All() []MethodCalls {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := make([]MethodCalls, 0, len(c.counts))
	for _, counts := range c.counts {
		all = append(all, *counts)
	}
	return all
}
