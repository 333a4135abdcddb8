package envelope

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"
)

var now = time.Unix(1_800_000_000, 0)

func call() Content {
	return Content{Type: Call, Expiry: 1, Canister: Blob("target"), Method: "add", Arg: Blob{}, Nonce: Blob("n")}
}

// The interface specification works this request ID out as its example.
func TestRequestID(t *testing.T) {
	c := Content{Type: Call, Sender: Blob(Anonymous), Expiry: 1685570400000000000,
		Canister: Blob("\x00\x00\x00\x00\x00\x00\x04\xd2"), Method: "hello", Arg: Blob("DIDL\x00\xfd*")}
	if got := fmt.Sprintf("%x", c.ID()); got != "1d1091364d6bb8a6c16b203ee75467d59ead468f523eb058880ae8ec80e2b101" {
		t.Errorf("ID is %s", got)
	}
}

func TestKeysAreDER(t *testing.T) {
	for _, scheme := range []Scheme{Ed25519, P256} { // the standard library has no secp256k1
		if _, err := x509.ParsePKIXPublicKey(NewIdentity(scheme, "a").Key); err != nil {
			t.Error(err)
		}
	}
}

// receive sends an envelope through the decoder and authenticates it.
func receive(e *Envelope) error {
	got, err := Decode(Marshal(e))
	if err != nil {
		return err
	}
	return got.Authenticate(got.Content.ID(), now)
}

func TestEveryPartOfASignedRequestIsCovered(t *testing.T) {
	valid := Delegation{Expiration: uint64(now.UnixNano()), Targets: []Blob{Blob("target"), Blob("other")}}
	changes := map[string]func(*Envelope){
		"method":     func(e *Envelope) { e.Content.Method = "sub" },
		"arg":        func(e *Envelope) { e.Content.Arg = Blob{1} },
		"nonce":      func(e *Envelope) { e.Content.Nonce = nil },
		"expiry":     func(e *Envelope) { e.Content.Expiry++ },
		"type":       func(e *Envelope) { e.Content.Type = Query },
		"canister":   func(e *Envelope) { e.Content.Canister = Blob("other") },
		"signature":  func(e *Envelope) { e.Signature[40] ^= 1 },
		"short":      func(e *Envelope) { e.Signature = e.Signature[:63] },
		"unsigned":   func(e *Envelope) { e.Signature = nil },
		"targets":    func(e *Envelope) { e.Delegations[0].Delegation.Targets = nil },
		"expiration": func(e *Envelope) { e.Delegations[0].Delegation.Expiration++ },
		"no chain":   func(e *Envelope) { e.Delegations = nil },
	}
	all := []Scheme{Ed25519, P256, Secp256k1}
	for i, first := range all {
		for j, second := range all {
			sign := func() *Envelope {
				e, _ := NewIdentity(first, "a").Delegate(NewIdentity(second, "b"), valid).Sign(call())
				return e
			}
			if err := receive(sign()); err != nil {
				t.Errorf("scheme %d to %d: %v", i, j, err)
			}
			for name, change := range changes {
				e := sign()
				if change(e); receive(e) == nil {
					t.Errorf("scheme %d to %d: accepted with a changed %s", i, j, name)
				}
			}
		}
	}
}

func TestAuthenticate(t *testing.T) {
	a, b, c := NewIdentity(Ed25519, "a"), NewIdentity(Ed25519, "b"), NewIdentity(Ed25519, "c")
	later := uint64(now.UnixNano()) + 1
	open, permit := Delegation{Expiration: later}, func(p string) Delegation {
		return Delegation{Expiration: later, Permissions: &p}
	}
	long := a
	for i := range MaxDelegations {
		long = long.Delegate(NewIdentity(Ed25519, fmt.Sprint(i)), open)
	}
	unknown := func(der string) *Identity { return &Identity{Key: []byte(der), SignPayload: a.SignPayload} }
	for name, test := range map[string]struct {
		sender *Identity
		t      Type
		want   string
	}{
		"anonymous":        {nil, Call, ""},
		"longest chain":    {long, Call, ""},
		"too long a chain": {long.Delegate(b, open), Call, "21 delegations"},
		"expired":          {a.Delegate(b, Delegation{Expiration: later - 2}).Delegate(c, open), Call, "1: it expired"},
		"other target": {a.Delegate(b, Delegation{Expiration: later, Targets: []Blob{Blob("x")}}).Delegate(c, open),
			Query, "targets"},
		"no target":       {a.Delegate(b, Delegation{Expiration: later, Targets: []Blob{}}), Call, "targets"},
		"to itself":       {a.Delegate(a, open), Call, "earlier in the chain"},
		"cycle":           {a.Delegate(b, open).Delegate(c, open).Delegate(b, open), Call, "earlier in the chain"},
		"queries, query":  {a.Delegate(b, permit("queries")), Query, ""},
		"queries, call":   {a.Delegate(b, permit("queries")).Delegate(c, permit("all")), Call, "only queries"},
		"odd permissions": {a.Delegate(b, permit("")), Query, "want all or queries"},
		"WebAuthn": {unknown("\x30\x5e\x30\x0c\x06\x0a\x2b\x06\x01\x04\x01\x83\xb8\x43\x01\x01"),
			Call, "WebAuthn"},
		"truncated key": {unknown(string(a.Key[:43])), Call, "not supported"},
		"not on P-256":  {unknown(string(P256) + "\x04" + strings.Repeat("x", 64)), Call, "invalid signature"},
		"not on k256":   {unknown(string(Secp256k1) + "\x04" + strings.Repeat("x", 64)), Call, "invalid signature"},
	} {
		content := call()
		content.Type = test.t
		e, _ := test.sender.Sign(content)
		if err := receive(e); (err == nil) != (test.want == "") || !strings.Contains(fmt.Sprint(err), test.want) {
			t.Errorf("%s: got %v, want %q", name, err, test.want)
		}
	}
	for _, sender := range [][]byte{b.Principal(), []byte(Anonymous)} {
		e, _ := a.Sign(call())
		e.Content.Sender = sender
		id := e.Content.ID()
		if e.Signature = a.SignPayload(append([]byte(requestDomain), id[:]...)); receive(e) == nil {
			t.Errorf("a key signs for the sender %x", sender)
		}
	}
}

func TestDecodeRefuses(t *testing.T) {
	with := func(key string, value any) []byte {
		content := map[string]any{"request_type": "call", "sender": []byte{4}, "ingress_expiry": 1,
			"canister_id": []byte{}, "method_name": "m", "arg": []byte{}}
		content[key] = value
		return Marshal(map[string]any{"content": content})
	}
	valid := with("nonce", cbor.RawMessage{0xf7}) // undefined, as JavaScript may send it
	if _, err := Decode(valid); err != nil {
		t.Fatal(err)
	}
	paths := func(p Paths) []byte {
		return Marshal(Envelope{Content: Content{Type: ReadState, Sender: Blob{4}, Expiry: 1, Paths: p}})
	}
	for name, data := range map[string][]byte{
		"nothing":         nil,
		"JSON":            []byte(`{"content": {}}`),
		"trailing byte":   append(bytes.Clone(valid), 0),
		"deep nesting":    bytes.Repeat([]byte{0x81}, 1<<20),
		"many tags":       bytes.Repeat([]byte{0xc6}, 1<<20),
		"huge string":     []byte("\xa1\x67content\x5b\x7f\xff\xff\xff\xff\xff\xff\xff"),
		"huge array":      []byte("\x9b\x7f\xff\xff\xff\xff\xff\xff\xff"),
		"duplicate key":   append(append([]byte{0xa2}, valid[4:]...), valid[4:]...),
		"unknown field":   with("sender_info", map[string]any{}),
		"float":           with("ingress_expiry", 1.5),
		"negative":        with("ingress_expiry", -1),
		"array for blob":  with("arg", []int{1}),
		"text for blob":   with("arg", "x"),
		"no arg":          with("arg", nil),
		"long nonce":      with("nonce", make([]byte, 33)),
		"long principal":  with("canister_id", make([]byte, 30)),
		"empty sender":    with("sender", []byte{}),
		"invalid UTF-8":   with("method_name", "\xff"),
		"unknown type":    with("request_type", "update"),
		"call with paths": with("paths", []any{}),
		"many paths":      paths(make(Paths, MaxListItems+1)),
		"long path":       paths(Paths{make([]Blob, MaxPathLabels+1)}),
		"large paths":     paths(Paths{{make(Blob, MaxOverheadBytes)}}),
	} {
		if _, err := Decode(data); err == nil {
			t.Errorf("%s is accepted", name)
		}
	}
}

func samples() [][]byte {
	delegated := NewIdentity(Ed25519, "a").Delegate(NewIdentity(Secp256k1, "b"),
		Delegation{Expiration: 1 << 63, Targets: []Blob{Blob("target")}})
	first, _ := delegated.Sign(call())
	second, _ := NewIdentity(Ed25519, "c").Sign(Content{Type: ReadState, Expiry: 9, Paths: Paths{{Blob("time")}, {}}})
	return [][]byte{Marshal(first), Marshal(second)}
}

// check decodes data. Whatever is accepted must survive a round trip, and must be authentic only if it is a sample.
func check(t *testing.T, data []byte, genuine map[Hash]bool) (decoded bool) {
	e, err := Decode(data)
	if err != nil {
		return false
	}
	id := e.Content.ID()
	if again, err := Decode(Marshal(e)); err != nil || again.Content.ID() != id {
		t.Fatalf("%x does not survive a round trip: %v", data, err)
	}
	if e.Authenticate(id, now) == nil && !e.Content.IsAnonymous() && !genuine[id] {
		t.Fatalf("%x passes as signed", data)
	}
	return true
}

func genuine() map[Hash]bool {
	ids := map[Hash]bool{}
	for _, data := range samples() {
		e, _ := Decode(data)
		ids[e.Content.ID()] = true
	}
	return ids
}

func TestSeededMutations(t *testing.T) {
	random, all, ids, decoded := rand.New(rand.NewPCG(1, 2)), samples(), genuine(), 0
	const runs = 10_000
	for range runs {
		data := bytes.Clone(all[random.IntN(len(all))])
		for range 1 + random.IntN(3) {
			at, other := random.IntN(len(data)), random.IntN(len(data))
			switch random.IntN(4) {
			case 0:
				data[at] ^= 1 << random.IntN(8)
			case 1:
				data[at] = byte(random.IntN(8)<<5 | 24 + random.IntN(8)) // a long or indefinite length
			case 2:
				data = append(data[:at+1], data[other:]...)
			case 3:
				data[at] = data[other]
			}
		}
		if check(t, data, ids) {
			decoded++
		}
	}
	if decoded < runs/20 || decoded > runs/2 {
		t.Errorf("%d of %d mutations were decoded: they miss either the decoder or the code after it", decoded, runs)
	}
}

func FuzzDecode(f *testing.F) {
	for _, data := range samples() {
		f.Add(data)
	}
	ids := genuine()
	f.Fuzz(func(t *testing.T, data []byte) { check(t, data, ids) })
}
