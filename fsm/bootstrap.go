package fsm

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"math"

	"github.com/lockstep-raft/lockstep/internal/text/frozen"
)

// ClusterIdentity distinguishes clusters, even those with the same name. It is zero until a Charter sets it.
type ClusterIdentity [16]byte

// String returns the identity in hexadecimal.
func (c ClusterIdentity) String() string { return hex.EncodeToString(c[:]) }

// MarshalText returns the identity in hexadecimal.
func (c ClusterIdentity) MarshalText() ([]byte, error) { return []byte(c.String()), nil }

// UnmarshalText parses the output of MarshalText.
func (c *ClusterIdentity) UnmarshalText(text []byte) error {
	if len(text) != 2*len(c) {
		return frozen.Errorf("cluster identity %q has %d digits, not %d", text, len(text), 2*len(c))
	}
	_, err := hex.Decode(c[:], text)
	return err
}

// origin returns the last 8 bytes of the identity. When a cluster is restored from a backup, these bytes are derived
// from the backup and the new members, and only the first 8 are random. If the state's identity has the same origin as
// the one in a KindRestore message, an earlier leader has therefore already applied that restore.
func (c ClusterIdentity) origin() [8]byte { return [8]byte(c[8:]) }

// Charter is the bootstrap entry: it sets the cluster's identity, and the rule set from this round on. A leader
// proposes it in a round of its own.
//
//   - The first identity wins. Later charters do not change it, unless they come from RestoreMessage.
//   - The rule set only advances. An older one is ignored.
//   - In the first round of a cluster it also sets the limits to the rule set's defaults. In a later round the limits
//     stay as they are.
//   - A replica that does not know the rules stops, with a *snapshot.VersionError.
//
// A charter moves the state root to format version 3 or later, and the state table to version 4 or later. Release
// 5eaa3a7 can read neither, nor a round that contains a charter.
type Charter struct {
	_ struct{} `cbor:",toarray"`

	Cluster ClusterIdentity
	Rules   Rules
}

// Message returns the message with which a leader proposes the charter. Clients cannot send it.
func (c Charter) Message() Message {
	arg, err := encMode.Marshal(c)
	if err != nil {
		panic(fmt.Sprintf("fsm: encode charter: %v", err))
	}
	return Message{Kind: KindCharter, Arg: arg}
}

// RestoreMessage is like Message, for the first leader after a restore from a backup. The message replaces the backup's
// cluster identity, and rejects pending outcalls. It does neither if the state's identity already has the same last 8
// bytes as c.Cluster, which means that an earlier leader has applied this restore.
//
// Replacing the identity also skips a large range of session numbers. The old cluster kept running after the backup,
// and its clients may still use the numbers that it issued then. The size of the gap depends on the new identity, so
// two restores of one backup issue different numbers too.
func (c Charter) RestoreMessage() Message {
	m := c.Message()
	m.Kind = KindRestore
	return m
}

// sessionGap is the least number of session IDs that a restore skips; it skips fewer than twice as many. IDs thus stay
// below 2^53, the limit of exact JSON numbers, for 4096 successive restores.
const sessionGap = 1 << 40

// CharterIn returns the first valid charter in an encoded round, or false if there is none.
func CharterIn(data []byte) (Charter, bool) {
	if len(data) < roundHeaderBytes {
		return Charter{}, false
	}
	if _, version, _ := splitRound(data); version == plainRound { // it has no charter, so skip decoding
		return Charter{}, false
	}
	round, err := DecodeRound(data)
	if err != nil {
		return Charter{}, false
	}
	for i := range round.Messages {
		if m := &round.Messages[i]; m.Kind == KindCharter || m.Kind == KindRestore {
			if c, err := decodeBootstrap(m.Arg); err == nil {
				return c, true
			}
		}
	}
	return Charter{}, false
}

// decodeBootstrap decodes a bootstrap entry. Its error texts become replicated outcomes, so they must not change.
func decodeBootstrap(arg []byte) (c Charter, err error) {
	if err := decMode.Unmarshal(arg, &c); err != nil {
		return c, fmt.Errorf("charter: %w", err)
	}
	if c.Cluster == (ClusterIdentity{}) {
		return c, errors.New("charter: it gives the cluster no identity")
	}
	return c, nil
}

// bootstrap applies message i of the round, a bootstrap entry (KindCharter or KindRestore).
func (w *roundWork) bootstrap(i int) error {
	c, err := decodeBootstrap(w.round.Messages[i].Arg)
	if err != nil {
		w.refuse(i, err.Error())
		return nil
	}
	if err := checkRules(c.Rules); err != nil {
		return fmt.Errorf("round %d moves the cluster to other rules: %w", w.next.Round, err)
	}

	if err := w.execute(); err != nil { // earlier messages of the round run under the previous rules
		return err
	}

	s := &w.next
	if s.Round == 1 && i == 0 {
		s.Limits, s.sizes = defaultLimits(c.Rules), defaultSizes(c.Rules)
	}

	enters := func(rules Rules) bool { return s.Rules < rules && c.Rules >= rules }
	if enters(profileRules) {
		w.enterRules4()
	}
	if enters(stopTimeoutRules) {
		w.timePendingStops()
	}
	if enters(agentClockRules) {
		s.startClock()
	}
	if enters(sessionTextRules) {
		w.shortenKeptTexts()
	}
	s.Rules = max(s.Rules, c.Rules)
	if c.Rules >= signingRules {
		s.takeSecret(&w.round.Messages[i])
	}

	if w.round.Messages[i].Kind == KindRestore && s.Cluster.origin() != c.Cluster.origin() {
		s.Cluster = c.Cluster
		s.NextSession += SessionID(sessionGap + binary.BigEndian.Uint64(c.Cluster[:])%sessionGap)
		// Reject the pending outcalls instead of sending them: the old cluster may have sent them already.
		w.expireOutcalls(math.MaxInt64, "the cluster was restored while the outcall was pending")
	} else if !s.chartered() {
		s.Cluster = c.Cluster
	}
	w.results[i] = Result{Status: StatusReplied, Round: s.Round}
	return nil
}

// chartered reports whether the cluster's bootstrap entry has been applied.
func (s *State) chartered() bool { return s.Cluster != (ClusterIdentity{}) }
