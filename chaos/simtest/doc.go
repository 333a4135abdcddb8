// Package simtest is the contract between package clustertest and the simulator, which keeps it out of the simulator's
// public API.
//
//	test process:  clustertest ──Test──▶ sim.Pool ──starts the test binary──▶ child
//	child:         clustertest ──Server──▶ sim.ServeTest ──Cluster──▶ App ──output──▶ Test.Output
//
// The package starts no goroutines.
package simtest
