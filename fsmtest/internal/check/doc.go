// Package check declares the checks of a native raft.FSM. A check applies one log to the machine in two runs, whose
// replies and states must be equal. Each check is one literal in All: its name, its two runs, its advice, and the
// checks that explain its findings.
//
//	Script ─▶ Check.Base, Check.Other ─▶ two lists of session.Op, which package fsmcheck runs and compares
//
// A Script is a log with the positions at which runs act. Its cut is the position of the snapshot. A source is an input
// that can differ between replicas: the clock, random numbers, map order or the time zone. A job is one of a search's
// parallel workers; package fsmcheck calls it a worker.
//
// # Invariants
//
//   - A run makes only calls that hashicorp/raft makes, apart from properties and getters.
//   - The two runs differ in one respect. All else, such as the clock and the folder's name, is the same.
//
// The package runs nothing, and starts no goroutines.
package check

// Adding a check of a native machine:
//
// The short paths here are below `fsmtest/internal` or `fsmtest/judge`.
//
//  1. Add a `Check` to a list in `check/`: two runs that differ in one respect, its texts, and its name for
//     `//lockstep:accept`. Make only calls that hashicorp/raft makes. A new kind of call is an `Op` in `session/`.
//  2. If some of its findings must not fail, give it `Traits`. A new rule goes into `policy/table.go`, with an
//     example in `policy_test.go`.
//  3. Add a machine with the defect and its nearest correct ones to `fsmcheck/toy_test.go`, and their cases to
//     `TestVerdicts`.
//  4. Run `go generate ./cmd/cluster`. It rewrites the tables of checks and severities in `docs/reference/raft-fsm.md`.
//
// Scheduling, confirming, shrinking and replays need no code. A new source of logs is a type with an entry in
// `fsmcheck/source.go`, and a turn in `schedule/`. A check between two versions of a machine is a rule in
// `fsmcheck/upgrade_rule.go`. Tests of machines on disk are in `fsmtest/internal/judgetest`.
