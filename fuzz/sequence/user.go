package sequence

import (
	"bytes"
	"crypto/sha256"

	"github.com/lockstep-raft/lockstep/canister"
)

// User is a principal with its name.
type User struct {
	Name      string
	Principal []byte
}

// The names of some simulated users. "outsider" stands for a canister outside the application: it has a canister's
// principal, so its calls bypass canister_inspect_message.
const (
	OwnerName     = "owner"
	userAnonymous = "anonymous"
	userOutsider  = "outsider"
)

var (
	anonymous = []byte{4}
	Outsider  = canister.Principal(1 << 20)
)

// userPrincipal returns a self-authenticating principal for a name.
func userPrincipal(name string) []byte {
	sum := sha256.Sum224([]byte("lockstep fuzz " + name))
	return append(sum[:], 2)
}

// Users returns the principals of the simulated users as text, by name. owner is as in Config.Owner.
func Users(owner []byte) map[string]string {
	texts := map[string]string{}
	for _, u := range NewUsers(owner) {
		texts[u.Name] = canister.PrincipalText(u.Principal)
	}
	return texts
}

// NewUsers returns the simulated users. owner is the principal of the user "owner", or nil for the default.
func NewUsers(owner []byte) []User {
	if owner == nil {
		owner = userPrincipal(OwnerName)
	}
	return []User{{"user1", userPrincipal("user1")}, {"user2", userPrincipal("user2")},
		{"user3", userPrincipal("user3")}, {OwnerName, owner}, {userAnonymous, anonymous}, {userOutsider, Outsider}}
}

// UserName returns the name of a user, or else the principal's text.
func (c *Codec) UserName(p []byte) string {
	if bytes.Equal(p, anonymous) {
		return userAnonymous
	}
	for _, u := range c.users {
		if bytes.Equal(u.Principal, p) {
			return u.Name
		}
	}
	return canister.PrincipalText(p)
}

// IsCanister reports whether a principal is a canister's, and not a user's.
func IsCanister(principal []byte) bool {
	_, is := canister.CanisterOf(principal)
	return is
}
