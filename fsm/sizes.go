package fsm

import (
	"fmt"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// defaultMessageBytes is the default of ArgBytes and ReplyBytes, and the Internet Computer's limit on a client's
// argument and an update's reply.
const defaultMessageBytes = 2 << 20

// largerSizes holds the limits on the two kinds of messages that may exceed defaultMessageBytes. It is set when a
// cluster is bootstrapped under Rules5 or later, and is otherwise zero, so that an older cluster keeps its limits.
//
// Raising the defaults of ArgBytes and ReplyBytes instead would admit arguments and replies that the Internet Computer
// refuses.
type largerSizes struct {
	_ struct{} `cbor:",toarray"`

	// QueryReply bounds the reply of a query that runs on one replica.
	QueryReply uint64
	// Call bounds the method name and argument of a canister's call together.
	Call uint64
}

// defaultSizes returns the sizes of a cluster that is bootstrapped under rules.
func defaultSizes(rules Rules) largerSizes {
	if rules < largerSizesRules {
		return largerSizes{}
	}
	return largerSizes{QueryReply: 3 << 20, Call: 10 << 20}
}

// under returns the sizes that apply where ArgBytes or ReplyBytes has the value limit. There are none if it was lowered
// below its default: a lowered limit bounds every message.
func (s largerSizes) under(limit uint64) largerSizes {
	if limit < defaultMessageBytes {
		return largerSizes{}
	}
	return s
}

func (s *largerSizes) hash() pagetrie.Hash {
	if *s == (largerSizes{}) {
		return pagetrie.Hash{}
	}
	return hashParts("lockstep/sizes/1", make(cborWriter, 0, 20).uint(s.QueryReply).uint(s.Call))
}

func (s *largerSizes) stored() any { return s }

func (s *largerSizes) load(encoded []byte) error {
	if err := decMode.Unmarshal(encoded, s); err != nil {
		return err
	}
	if max(s.QueryReply, s.Call) > MaxArgBytes {
		return fmt.Errorf("%s: at most %d are allowed", s.summary(), MaxArgBytes)
	}
	return nil
}

func (s *largerSizes) summary() string {
	return fmt.Sprintf("%d bytes for a query's reply, %d for a call", s.QueryReply, s.Call)
}
