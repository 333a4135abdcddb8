package workload

import (
	"math"
	"sync"

	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
)

// This file has the test identities that sign the requests of chaos runs. Their keys are not secret.

// PageSigner names the anonymous identity of a web page in a browser. Its requests never have the rights of a
// controller.
const PageSigner = "page"

// SignerNames lists the identities: two without a key, one for each signature scheme, and one that signs with a
// delegated key.
var SignerNames = []string{"anonymous", "ed25519", "p256", "secp256k1", "delegated", PageSigner}

var signerIdentities = sync.OnceValue(func() map[string]*envelope.Identity {
	const phrase = "lockstep chaos client"
	p256 := envelope.NewIdentity(envelope.P256, phrase)
	owner := envelope.NewIdentity(envelope.Ed25519, phrase+" that delegates")
	return map[string]*envelope.Identity{
		"ed25519":   envelope.NewIdentity(envelope.Ed25519, phrase),
		"p256":      p256,
		"secp256k1": envelope.NewIdentity(envelope.Secp256k1, phrase),
		"delegated": owner.Delegate(p256, envelope.Delegation{Expiration: math.MaxInt64}),
	}
})

// SignerIdentity returns the identity with one of SignerNames. The anonymous identities are nil.
func SignerIdentity(name string) *envelope.Identity { return signerIdentities()[name] }
