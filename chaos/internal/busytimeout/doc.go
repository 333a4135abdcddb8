// Package busytimeout lets a run of real processes wait for replicas that are running slow canister code.
//
// Such a replica makes no visible progress, but it is not stuck: its message ends with its fuel at the latest. It
// reports this with history.BusyNote, and the run's timeouts pause meanwhile.
package busytimeout
