package crashloop

import (
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
)

// maxCalls bounds the calls that a report names.
const maxCalls = 16

// callsOf names each kind of message in a round once, such as "bank.Deposit" or "upgrade of bank".
func callsOf(entry *raft.Log) (calls []string) {
	round, err := fsm.DecodeRound(entry.Data)
	if err != nil { // the state machine will report it
		return []string{"unknown messages"}
	}

	for _, m := range round.Messages {
		switch {
		case m.Kind == fsm.KindUpdate:
			calls = append(calls, m.Canister+"."+m.Method)
		case m.Canister != "":
			calls = append(calls, fmt.Sprintf("%s of %s", m.Kind, m.Canister))
		}
	}
	if len(calls) == 0 {
		return []string{"timers, heartbeats or calls between programs"}
	}

	slices.Sort(calls)
	if calls = slices.Compact(calls); len(calls) > maxCalls {
		calls = append(calls[:maxCalls], fmt.Sprintf("%d more", len(calls)-maxCalls))
	}
	return calls
}
