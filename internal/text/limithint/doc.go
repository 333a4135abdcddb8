// Package limithint works out which of the cluster's resource limits made a message fail, from the message's error
// text.
//
// Those texts are part of the replicated state and cannot change within a rule set, so most do not name the limit or
// the command that raises it. A canister can imitate them, so a hint is only advice, and no decision depends on it.
package limithint
