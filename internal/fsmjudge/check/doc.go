// Package check declares the checks of a native raft.FSM. Each is one literal in All: its name, its two runs, its
// advice, and the checks that explain it.
//
//	Script ─▶ Check.Base, Check.Other ─▶ two lists of session.Op, which package fsmcheck runs and compares
//
// # Invariants
//
//   - A run makes only calls that hashicorp/raft makes, apart from properties and getters.
//   - The two runs differ in one respect. All else, such as the clock and the folder's name, is the same.
//
// The package runs nothing, and starts no goroutines.
package check
