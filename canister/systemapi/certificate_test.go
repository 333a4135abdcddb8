package systemapi

import (
	"crypto/ed25519"
	"crypto/sha256"
	"testing"

	"github.com/fxamacker/cbor/v2"
)

// TestCertificate: a query sees a certificate with its canister's data and the round's time, whose signature fits its root. Elsewhere
// there is none.
func TestCertificate(t *testing.T) {
	h := NewHost(&machine{mem: make([]byte, 65536), fuel: 1e9}, Limits{})
	h.Start(Execution{Occasion: InQuery, Env: Env{Canister: 7, Time: 300}}, []byte("data"))
	var got struct {
		Tree      any    `cbor:"tree"`
		Signature []byte `cbor:"signature"`
	}
	if err := cbor.Unmarshal(h.certificate(), &got); err != nil {
		t.Fatal(err)
	}
	leaves := map[string]string{}
	root := rootOf(t, got.Tree, "", leaves)
	public := testKey().Public().(ed25519.PublicKey)
	if !ed25519.Verify(public, append([]byte("\x0dic-state-root"), root...), got.Signature) {
		t.Error("the signature is not of the tree's root")
	}
	if path := "/canister/" + string(Principal(7)) + "/certified_data"; leaves[path] != "data" || leaves["/time"] != "\xac\x02" {
		t.Errorf("the tree has %q", leaves)
	}
	for _, o := range []Occasion{InUpdate, InReplicatedQuery, InInit} {
		h.Start(Execution{Occasion: o}, nil)
		if present, err := h.certificatePresent(nil); present != 0 || err != nil {
			t.Errorf("%s sees a certificate: %d, %v", o, present, err)
		}
	}
}

// rootOf works a tree's hash out as the specification says, and collects its leaves by their paths.
func rootOf(t *testing.T, tree any, path string, leaves map[string]string) []byte {
	t.Helper()
	node := tree.([]any)
	sum := func(domain string, parts ...[]byte) []byte {
		h := sha256.New()
		h.Write([]byte{byte(len(domain))})
		h.Write([]byte(domain))
		for _, p := range parts {
			h.Write(p)
		}
		return h.Sum(nil)
	}
	switch node[0].(uint64) {
	case 1:
		return sum("ic-hashtree-fork", rootOf(t, node[1], path, leaves), rootOf(t, node[2], path, leaves))
	case 2:
		label := node[1].([]byte)
		return sum("ic-hashtree-labeled", label, rootOf(t, node[2], path+"/"+string(label), leaves))
	case 3:
		leaves[path] = string(node[1].([]byte))
		return sum("ic-hashtree-leaf", node[1].([]byte))
	}
	t.Fatalf("a node of kind %v", node[0])
	return nil
}
