// Package prepared reads the exports and sections of a module whose canister's limits are not at hand, and lists
// its invariants for a guarded upgrade.
//
// The package starts no goroutines.
package prepared
