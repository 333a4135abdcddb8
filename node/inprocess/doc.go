// Package inprocess has what a simulation shares with the handlers of a replica's client port: their configuration,
// the host names of processes, and the paths of calls.
//
// The package starts no goroutines. The tests of clustertest cover the handlers.
package inprocess
