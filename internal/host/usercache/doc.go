// Package usercache keeps files between commands in the user's cache folder: built Go packages and compiled modules.
//
//	user's cache ──Mirror.Restore──▶ a command's own folder ◀──▶ engines and replicas
//	             ◀──Mirror.Save─────
//
// # Invariants
//
//   - The cache only saves time. No function returns an error: a failed read is a miss, and a failed write is dropped.
//   - Commands work on copies. A running command or replica never notices that a file was evicted, or that the cache
//     is full or gone. Only a Tree and a Checkout are used in place, and stay for 30 days after their last use.
//     Checkouts have a Limit of their own, and a lock that keeps an open one from being evicted.
//   - Native code is loaded from the cache, so a folder that is not the user's, or is open to others, is not used.
//   - Files appear by rename, so concurrent commands need no locks. Files are not synced: their readers verify them.
//   - Each write evicts the least recently used files beyond Limit. Files that are not the cache's are left alone.
//
// The package starts no goroutines.
package usercache
