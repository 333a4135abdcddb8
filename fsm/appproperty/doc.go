// Package appproperty finds and judges the properties of a user's application, and resolves the install arguments that
// connect its modules. The commands fuzz, run, chaos and drill share it, so that a property means the same in each.
//
// A property is a Boolean query without arguments, composite or not. Its name says when it must be true:
//
//	invariant_*   in every state
//	at_rest_*     when no call is outstanding and timers have had time to run
//
//	exports, Candid service ──Find──▶ Set ──query with Arg──▶ fsm.Result ──Judge──▶ Holds, Fails or Unknown
//
// # Invariants
//
//   - An answer means the same as in a guarded upgrade: package invariant judges both.
//   - Every method with a property's name is in the Set: as a property, or as ignored with the reason.
//
// The package starts no goroutines and runs no canister.
package appproperty
