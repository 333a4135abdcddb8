package fsm

import (
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
)

// changeOneField gives one exported field below v a random value. It finds fields by reflection, to cover new ones too.
func changeOneField(v reflect.Value, r *rand.Rand) {
	texts := []string{"", "a", "café", "\x00", "\uFFFD", "caf\xe9", "\xed\xa0\x80", strings.Repeat("x", 300)}
	switch kind := v.Kind(); {
	case !v.CanSet():
	case kind == reflect.String:
		v.SetString(texts[r.IntN(len(texts))])
	case kind == reflect.Struct:
		changeOneField(v.Field(r.IntN(v.NumField())), r)
	case kind == reflect.Pointer:
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		changeOneField(v.Elem(), r)
	case kind == reflect.Slice && v.Type().Elem().Kind() != reflect.Uint8:
		v.Set(reflect.Append(v, reflect.Zero(v.Type().Elem())))
		changeOneField(v.Index(v.Len()-1), r)
	default:
		fillRandomly(v, r)
	}
}

// validMessage returns a message of the kind that Validate accepts.
func validMessage(kind Kind, rules Rules) Message {
	arg := Charter{Cluster: ClusterIdentity{1}, Rules: rules}.Message().Arg
	return Message{Kind: kind, Canister: "c", Method: "m", Module: []byte{0}, Arg: arg}
}

// A committed round that cannot be decoded stops every replica, and again after each restart.
func TestValidate_AcceptedMessagesCanBeDecoded(t *testing.T) {
	const seeds = 5000
	for kind := KindUpdate; int(kind) < len(kindNames); kind++ {
		accepted := 0
		for seed := range uint64(seeds) {
			r := rand.New(rand.NewPCG(seed, uint64(kind)))
			m := validMessage(kind, 1+Rules(r.IntN(int(NewestRules))))
			for range 1 + r.IntN(4) {
				changeOneField(reflect.ValueOf(&m).Elem(), r)
			}
			if m.Validate() != nil {
				continue
			}
			accepted++

			// The other message decides between the formats with and without extra fields.
			other := validMessage(KindUpdate, Rules1)
			if r.IntN(2) == 0 {
				other.Extra = &MessageExtra{FromPage: true}
			}
			data, err := (&Round{Messages: []Message{m, other}}).Encode()
			if err == nil {
				_, err = DecodeRound(data)
			}
			if err != nil {
				t.Fatalf("%s, seed %d: Validate accepts %#v, but: %v", kind, seed, m, err)
			}
		}
		if accepted < seeds/10 {
			t.Errorf("%s: only %d of %d messages were accepted", kind, accepted, seeds)
		}
	}
}

// Stored logs may have such messages, and must replay to the same results.
func TestValidate_UnusedNamesMayBeAnyText(t *testing.T) {
	for _, name := range []string{"", "\x00 É", strings.Repeat("x", MaxMethodNameBytes+1)} {
		m := Message{Kind: KindOpenSession, Canister: name, Method: name}
		if err := m.Validate(); err != nil {
			t.Errorf("%q: %v", name, err)
		}
	}
}
