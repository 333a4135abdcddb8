// Package limithint finds the replicated limit that ended a message, from the text of its outcome.
//
// Those texts are part of the state and frozen with their rule set, so most cannot name a limit or a command themselves.
// A canister can imitate them; a hint is advice, and decides nothing.
package limithint
