package fsm

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"hash/crc32"
	"reflect"
	"testing"
)

// randomWAT replies 16 random bytes. Its composite query twice replies those of two calls of its own query.
const randomWAT = `(module
  (import "wasi_snapshot_preview1" "random_get" (func $random (param i32 i32) (result i32)))
  (import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
  (import "ic0" "msg_reply" (func $reply))
  (import "ic0" "msg_arg_data_copy" (func $copy (param i32 i32 i32)))
  (import "ic0" "canister_self_size" (func $selfSize (result i32)))
  (import "ic0" "canister_self_copy" (func $self (param i32 i32 i32)))
  (import "ic0" "call_new" (func $new (param i32 i32 i32 i32 i32 i32 i32 i32)))
  (import "ic0" "call_perform" (func $perform (result i32)))
  (memory 1)
  (table 1 funcref)
  (elem (i32.const 0) $answered)
  (data (i32.const 100) "read")
  (func $generate
    (drop (call $random (i32.const 0) (i32.const 16)))
    (call $append (i32.const 0) (i32.const 16))
    (call $reply))
  (func $ask (param $at i32)
    (call $self (i32.const 200) (i32.const 0) (call $selfSize))
    (call $new (i32.const 200) (call $selfSize) (i32.const 100) (i32.const 4)
      (i32.const 0) (local.get $at) (i32.const 0) (local.get $at))
    (drop (call $perform)))
  (func $answered (param $at i32)
    (call $copy (local.get $at) (i32.const 0) (i32.const 16))
    (if (local.get $at)
      (then (call $append (i32.const 0) (i32.const 32)) (call $reply))
      (else (call $ask (i32.const 16)))))
  (func (export "canister_update write") (call $generate))
  (func (export "canister_query read") (call $generate))
  (func (export "canister_query constant") (call $reply))
  (func (export "canister_composite_query twice") (call $ask (i32.const 0))))`

// A round's numbers are part of the state, so they are spelled out. The first are those of every earlier release.
func TestEntropyDeterminesARoundsNumbers(t *testing.T) {
	for _, tc := range []struct {
		rules   Rules
		entropy Entropy
		want    string
	}{
		{rules: Rules9, want: "3026d0c48febac7ebeff328b2761f8d7"},
		{rules: Rules10, entropy: Entropy{1}, want: "db23cf47e9b4ed7e086b556b7ed7bffc"},
		{rules: Rules10, entropy: Entropy{31: 1}, want: "1b759ea965be9f1b20e30c0b7b0931f3"},
	} {
		r := clusterUnder(t, tc.rules, randomWAT)
		round := &Round{Messages: []Message{update("c", "write", "")}, Entropy: tc.entropy}
		if got := hex.EncodeToString(r.apply(round).Results[0].Reply); got != tc.want {
			t.Errorf("entropy %x: got %s, want %s", tc.entropy, got, tc.want)
		}
	}
}

// Responses have the root, and a backup has the state. Neither may help to predict later rounds.
func TestEntropyStaysOutOfTheState(t *testing.T) {
	one, other := clusterUnder(t, Rules10, randomWAT), clusterUnder(t, Rules10, randomWAT)
	if a, b := one.apply(&Round{Entropy: Entropy{1}}), other.apply(&Round{Entropy: Entropy{2}}); a.Root != b.Root {
		t.Errorf("the roots are %s and %s", a.Root, b.Root)
	}
}

func TestEntropyDeterminesAQuerysNumbers(t *testing.T) {
	r := clusterUnder(t, Rules10, randomWAT)
	ask := func(method string, e Entropy) QueryResult {
		result := must(r.Query(Query{Canister: "c", Method: method, Entropy: e}))
		wantStatus(t, result.Result, StatusReplied)
		return result
	}

	for _, method := range []string{"read", "twice"} {
		first, same, other := ask(method, Entropy{1}), ask(method, Entropy{1}), ask(method, Entropy{2})
		if !bytes.Equal(first.Reply, same.Reply) || bytes.Equal(first.Reply, other.Reply) || !first.IsRandom {
			t.Errorf("%s: got %x, %x and %x; IsRandom is %t", method, first.Reply, same.Reply, other.Reply, first.IsRandom)
		}
	}
	if both := ask("twice", Entropy{1}).Reply; bytes.Equal(both[:16], both[16:]) {
		t.Errorf("two calls of a composite query share their numbers: %x", both)
	}
	if ask("constant", Entropy{1}).IsRandom {
		t.Error("a query without random numbers counts as random")
	}
}

func TestARoundKeepsItsEntropy(t *testing.T) {
	charter := Charter{Cluster: ClusterIdentity{1}, Rules: Rules10}
	for _, msg := range []Message{update("c", "write", "x"), guarded([]byte("module")), charter.Message()} {
		round := &Round{Time: 5, Messages: []Message{msg}, Entropy: NewEntropy()}
		data := must(round.Encode())
		if got, err := DecodeRound(data); err != nil || !reflect.DeepEqual(got, round) || data[4] != entropyRound {
			t.Errorf("%s: got %+v of version %d, error %v", msg.Kind, got, data[4], err)
		}
		if _, found := CharterIn(data); found != (msg.Kind == KindCharter) {
			t.Errorf("%s: CharterIn reports %t", msg.Kind, found)
		}
	}
}

func TestAnInvalidEntropyPrefixIsRefused(t *testing.T) {
	const inner = roundHeaderBytes + entropyPrefixBytes - 1
	for name, edit := range map[string]func([]byte) []byte{
		"zero entropy":    func(b []byte) []byte { b[roundHeaderBytes] = 0; return b },
		"a short prefix":  func(b []byte) []byte { return b[:inner] },
		"a wrong version": func(b []byte) []byte { b[inner] = bootstrapRound; return b },
		"a second prefix": func(b []byte) []byte { b[inner] = entropyRound; return b },
	} {
		data := edit(must((&Round{Entropy: Entropy{1}}).Encode()))
		binary.LittleEndian.PutUint32(data[5:], crc32.Checksum(data[roundHeaderBytes:], castagnoli))
		if _, err := DecodeRound(data); !errors.Is(err, ErrBadRound) {
			t.Errorf("%s: got the error %v", name, err)
		}
	}
}

// BenchmarkEntropy measures the steps of a round that entropy touches: its encoding on the leader, and its decoding and
// seed on a replica.
func BenchmarkEntropy(b *testing.B) {
	for _, tc := range []struct {
		name    string
		entropy func() Entropy
	}{{name: "without", entropy: func() Entropy { return Entropy{} }}, {name: "with", entropy: NewEntropy}} {
		b.Run(tc.name, func(b *testing.B) {
			round := Round{Time: 1, Messages: []Message{update("store", "put", "key=value")}}
			for b.Loop() {
				round.Entropy = tc.entropy()
				got := must(DecodeRound(must(round.Encode())))
				if seed := roundSeed(got.Attested.Root, got.Time, got.Entropy); got.Entropy != round.Entropy {
					b.Fatalf("the seed %s has the wrong entropy", seed)
				}
			}
		})
	}
}
