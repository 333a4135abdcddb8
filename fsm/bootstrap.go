package fsm

import (
	"encoding/hex"
	"errors"
	"fmt"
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
		return fmt.Errorf("cluster identity %q has %d digits, not %d", text, len(text), 2*len(c))
	}
	_, err := hex.Decode(c[:], text)
	return err
}

// Charter is the bootstrap entry: it sets the cluster's identity, and the rule set from this round on. A leader
// proposes it in a round of its own.
//
//   - The first identity wins. Later charters do not change it.
//   - The rule set only advances. An older one is ignored.
//   - In the first round of a cluster it also sets the default limits of its rules. A cluster with a history keeps its
//     limits.
//   - A replica that does not know the rules stops, with a *snapshot.VersionError.
//
// A state with a charter has root version 3 and table version 4. Release 5eaa3a7 reads neither, nor a round with a
// charter.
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

// CharterIn returns the charter in an encoded round, or false if there is none.
func CharterIn(data []byte) (Charter, bool) {
	if len(data) < roundHeaderBytes || data[4] != charterRound { // most have none
		return Charter{}, false
	}
	round, err := DecodeRound(data)
	if err != nil {
		return Charter{}, false
	}
	for i := range round.Messages {
		if m := &round.Messages[i]; m.Kind == KindCharter {
			if c, err := decodeCharter(m.Arg); err == nil {
				return c, true
			}
		}
	}
	return Charter{}, false
}

func decodeCharter(arg []byte) (c Charter, err error) {
	if err := decMode.Unmarshal(arg, &c); err != nil {
		return c, fmt.Errorf("charter: %w", err)
	}
	if c.Cluster == (ClusterIdentity{}) {
		return c, errors.New("charter: it gives the cluster no identity")
	}
	return c, nil
}

// charter applies message i.
func (w *roundWork) charter(i int) error {
	c, err := decodeCharter(w.round.Messages[i].Arg)
	if err != nil {
		w.refuse(i, err.Error())
		return nil
	}
	if err := checkRules(c.Rules); err != nil {
		return fmt.Errorf("round %d moves the cluster to other rules: %w", w.next.Round, err)
	}
	if err := w.execute(); err != nil { // what comes before it in the round goes by the rules before it
		return err
	}
	s := &w.next
	if s.Round == 1 && i == 0 {
		s.Limits = defaultLimits(c.Rules)
	}
	s.Rules = max(s.Rules, c.Rules)
	if !s.chartered() {
		s.Cluster = c.Cluster
	}
	w.results[i] = Result{Status: StatusReplied, Round: s.Round}
	return nil
}

// chartered reports whether the log has given the cluster a charter.
func (s *State) chartered() bool { return s.Cluster != (ClusterIdentity{}) }
