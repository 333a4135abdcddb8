// Package storemodel runs generated checkpoints through two stores, and compares them with a model.
//
// A chaos run writes few checkpoints of one memory, so it seldom merges some overlays but not all. A merge that fails
// only leaves more files. And a simulation sends checkpoints whole. So here a state changes in small steps, and after
// each one:
//
//	model ── write, merge ──► leader ── stream or delta; cut, corrupted, resumed ──► follower
//	  ▲                         │                                                      │
//	  └──────────────── verify, read back, compare ◄───────────────────────────────────┘
//
// Every valid operation must succeed, every checkpoint must hold the model's pages, and a flipped bit in any of its
// files must be detected. The seed chooses the changes, the faults and the stores' thresholds.
//
// The package starts no goroutines of its own.
package storemodel
