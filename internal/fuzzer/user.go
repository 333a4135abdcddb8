package fuzzer

import (
	"bytes"
	"crypto/sha256"

	"github.com/lockstep-raft/lockstep/canister"
)

// principal is a principal with its name.
type principal struct {
	name  string
	bytes []byte
}

// The names of some simulated users. "outsider" stands for a canister outside the application: it has a canister's
// principal, so its calls bypass canister_inspect_message.
const (
	userOwner     = "owner"
	userAnonymous = "anonymous"
	userOutsider  = "outsider"
)

var (
	anonymous = []byte{4}
	outsider  = canister.Principal(1 << 20)
)

// userPrincipal returns a self-authenticating principal for a name.
func userPrincipal(name string) []byte {
	sum := sha256.Sum224([]byte("lockstep fuzz " + name))
	return append(sum[:], 2)
}

// Users returns the principals of the simulated users as text, by name. owner is as in Config.Owner.
func Users(owner []byte) map[string]string {
	texts := map[string]string{}
	for _, u := range users(owner) {
		texts[u.name] = canister.PrincipalText(u.bytes)
	}
	return texts
}

func users(owner []byte) []principal {
	if owner == nil {
		owner = userPrincipal(userOwner)
	}
	return []principal{{"user1", userPrincipal("user1")}, {"user2", userPrincipal("user2")},
		{"user3", userPrincipal("user3")}, {userOwner, owner}, {userAnonymous, anonymous}, {userOutsider, outsider}}
}

// userName returns the name of a user, or else the principal's text.
func (c *Codec) userName(p []byte) string {
	if bytes.Equal(p, anonymous) {
		return userAnonymous
	}
	for _, u := range c.users {
		if bytes.Equal(u.bytes, p) {
			return u.name
		}
	}
	return canister.PrincipalText(p)
}

func isCanister(principal []byte) bool {
	_, is := canister.CanisterOf(principal)
	return is
}
