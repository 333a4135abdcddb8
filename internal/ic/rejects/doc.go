// Package rejects words the state machine's failures as a replica of the Internet Computer does, because the test
// suites of canisters match those texts.
//
//	fsm.Result.Text ► Call.Trap or Call.System ► Reject ┬ agents (node/internal/icapi)
//	                                                    └ calling canisters (fsm/rejects.go)
//
// # Invariants
//
//   - Every pattern matches from the start of a text, and the state machine's own words always come first. So a text
//     that a canister or a client chose, such as a trap's message or a method's name, never selects a pattern.
//   - The text of a canister's own reject must not be passed in.
//   - From rule set 5 on, canisters read these texts. A change of a wording is a change of a replicated outcome.
package rejects
