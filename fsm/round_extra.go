package fsm

import "errors"

// MessageExtra holds the fields that a message can have from Rules4 on. It is encoded as a CBOR map with integer keys,
// without the fields that are empty.
type MessageExtra struct {
	// Request makes an update run at most once.
	Request *Request `cbor:"1,keyasint,omitempty"`
	// FromPage reports that a web page sent the update. The canister then does not see the anonymous principal as one
	// of its controllers.
	FromPage bool `cbor:"2,keyasint,omitempty"`
	// Secret is the secret from which the cluster's signing keys are derived. Only a charter's message has it
	// (Message.WithSecret).
	Secret []byte `cbor:"5,keyasint,omitempty" json:"-"`
	// Variables are the environment variables of the canister that a KindInstall creates.
	Variables []Variable `cbor:"9,keyasint,omitempty"`
	// Guard makes a KindUpgrade depend on the new version's invariants. It needs Rules9.
	Guard *Guard `cbor:"10,keyasint,omitempty" json:",omitempty"`
}

// size returns an upper bound on the length of x's encoding, in bytes. x may be nil.
func (x *MessageExtra) size() int {
	if x == nil {
		return 0
	}
	const request = 48 + 2*(2+MaxCallerBytes)
	size := 16 + request + len(x.Secret)
	for _, v := range x.Variables {
		size += 8 + len(v.Name) + len(v.Value)
	}
	return size + x.Guard.size()
}

// Rules returns the oldest rule set under which the message may be proposed. Programs that do not know that rule set
// cannot read a round with the message.
func (m *Message) Rules() Rules {
	// A charter names its own rule set, and may be proposed under any.
	if m.Kind == KindCharter || m.Kind == KindRestore {
		return Rules1
	}
	if m.guard() != nil {
		return guardRules
	}
	if m.Extra != nil || m.Kind > KindRestore && int(m.Kind) < len(kindNames) {
		return Rules4
	}
	return Rules1
}

// roundWithExtras is the payload of a log entry of format version extendedRound: the round, followed by the Extra
// fields of its messages.
type roundWithExtras struct {
	_ struct{} `cbor:",toarray"`

	Round *Round
	// Extras holds the Extra field of each message, in order; an element may be nil.
	Extras []*MessageExtra
}

// payload returns the value to encode as CBOR for a log entry of the given format version: r itself or, from
// extendedRound on, r together with the Extra fields of its messages.
func (r *Round) payload(version byte) any {
	if version < extendedRound {
		return r
	}
	with := &roundWithExtras{Round: r, Extras: make([]*MessageExtra, len(r.Messages))}
	for i := range r.Messages {
		with.Extras[i] = r.Messages[i].Extra
	}
	return with
}

// decode is the inverse of payload.
func (r *Round) decode(version byte, payload []byte) error {
	if version < extendedRound {
		if plain, ok := decodePlainRound(payload); ok {
			*r = plain
			return nil
		}
		return decMode.Unmarshal(payload, r)
	}
	with := roundWithExtras{Round: r}
	if err := decMode.Unmarshal(payload, &with); err != nil {
		return err
	}
	if len(with.Extras) != len(r.Messages) {
		return errors.New("its extra fields do not fit its messages")
	}
	for i, extra := range with.Extras {
		r.Messages[i].Extra = extra
	}
	return nil
}

// VariableTexts returns the environment variables of an installation as NAME=VALUE.
func (m *Message) VariableTexts() (texts []string) {
	if m.Extra != nil {
		for _, v := range m.Extra.Variables {
			texts = append(texts, v.Name+"="+v.Value)
		}
	}
	return texts
}
