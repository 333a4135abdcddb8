package fsm

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/canister/systemapi"
	"github.com/lockstep-raft/lockstep/internal/ic/canisterkeys"
	"github.com/lockstep-raft/lockstep/internal/text/frozen"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// maxDerivationPath bounds the elements of a derivation path.
const maxDerivationPath = 255

// keySecret is the part of the state from which all signing keys are derived. The first bootstrap entry (Charter) that
// carries a secret sets it, and it never changes afterwards.
type keySecret canisterkeys.Secret

func (k *keySecret) hash() pagetrie.Hash {
	if *k == (keySecret{}) {
		return pagetrie.Hash{}
	}
	return hashParts("lockstep/key-secret/1", k[:])
}

func (k *keySecret) stored() any     { return k[:] }
func (k *keySecret) summary() string { return "a secret of 32 bytes" }

func (k *keySecret) load(encoded []byte) error {
	var secret []byte
	if err := decMode.Unmarshal(encoded, &secret); err != nil {
		return err
	}
	if copy(k[:], secret); len(secret) != len(k) {
		return fmt.Errorf("the secret has %d bytes, not %d", len(secret), len(k))
	}
	return nil
}

// WithSecret returns m, a message from Charter.Message or Charter.RestoreMessage, with the secret from which the
// cluster derives its signing keys. The secret must be random. If the charter's rule set is older than Rules4, m is
// returned unchanged.
func (m Message) WithSecret(secret [32]byte) Message {
	if c, err := decodeBootstrap(m.Arg); err == nil && c.Rules >= signingRules {
		m.Extra = &MessageExtra{Secret: secret[:]}
	}
	return m
}

// takeSecret stores the signing secret that a charter's message carries, unless the state already has one.
func (s *State) takeSecret(m *Message) {
	if s.secret == (keySecret{}) && m.Extra != nil && len(m.Extra.Secret) == len(s.secret) {
		s.secret = keySecret(m.Extra.Secret)
	}
}

// key derives the signing key that the fields key_id and derivation_path of the call's argument select. owner is the
// principal of the canister that the key belongs to.
func (q *request) key(r fieldReader, owner []byte) (canisterkeys.Key, canisterkeys.Algorithm, error) {
	id, algorithm := r.inner("key_id"), canisterkeys.Algorithm("")
	if strings.Contains(q.method, "ecdsa") {
		algorithm = readField(id, "curve", caseOf(canisterkeys.ECDSA))
	} else {
		algorithm = readField(id, "algorithm", caseOf(canisterkeys.BIP340, canisterkeys.Ed25519))
	}
	name := readField(id, "name", candid.Raw.Text)
	path := readField(r, "derivation_path", vectorOf(maxDerivationPath, candid.Raw.Blob))
	switch {
	case q.from.Kind != fromCanister:
		return nil, "", errCanistersOnly
	case *r.err != nil:
		return nil, "", *r.err
	case !slices.Contains(systemapi.KeyNames, name):
		return nil, "", frozen.Errorf("there is no key named %.64q: use %s", name,
			strings.Join(systemapi.KeyNames, ", "))
	case q.next.secret == keySecret{}:
		return nil, "", errors.New("the cluster's charter gave it no keys")
	}
	secret := canisterkeys.Secret(q.next.secret)
	return secret.Derive(algorithm, name, append([][]byte{owner}, path...)), algorithm, nil
}

// publicKey implements ecdsa_public_key and schnorr_public_key.
func (q *request) publicKey() (Result, error) {
	r := newFieldReader(q.arg)
	owner, given := readOption(r, "canister_id", candid.Raw.Principal)
	if !given {
		owner = q.from.Caller
	}
	key, _, err := q.key(r, owner)
	if err != nil {
		return q.refuse(err), nil
	}
	return q.reply(fmt.Sprintf("(record { public_key = %s; chain_code = %s })", blobText(key.Public()),
		blobText(key.ChainCode()))), nil
}

func (q *request) signWithECDSA() (Result, error) {
	r := newFieldReader(q.arg)
	hash := readField(r, "message_hash", candid.Raw.Blob)
	key, _, err := q.key(r, q.from.Caller)
	if err == nil && len(hash) != 32 {
		err = fmt.Errorf("message_hash has %d bytes, not 32", len(hash))
	}
	if err != nil {
		return q.refuse(err), nil
	}
	return q.signature(key.Sign(hash)), nil
}

func (q *request) signWithSchnorr() (Result, error) {
	r := newFieldReader(q.arg)
	message := readField(r, "message", candid.Raw.Blob)
	root, taproot := readOption(r, "aux", merkleRoot)
	key, algorithm, err := q.key(r, q.from.Caller)
	switch {
	case err != nil:
		return q.refuse(err), nil
	case !taproot:
		return q.signature(key.Sign(message)), nil
	case algorithm != canisterkeys.BIP340:
		return q.refuse(fmt.Errorf("aux: bip341 is only for %s", canisterkeys.BIP340)), nil
	}
	return q.signature(canisterkeys.SignTaproot(key, root, message)), nil
}

// merkleRoot decodes variant { bip341 : record { merkle_root_hash : blob } }.
func merkleRoot(aux candid.Raw) ([]byte, error) {
	if _, err := caseOf("bip341")(aux); err != nil {
		return nil, err
	}
	_, record, _ := aux.Case() // cannot fail: caseOf has already decoded it
	r := newFieldReader(record)
	root := readField(r, "merkle_root_hash", candid.Raw.Blob)
	if len(root) != 0 && len(root) != 32 {
		return nil, fmt.Errorf("merkle_root_hash has %d bytes, not 0 or 32", len(root))
	}
	return root, *r.err
}

func (q *request) signature(signature []byte) Result {
	return q.reply("(record { signature = " + blobText(signature) + " })")
}
