// Package bench measures chaos runs: their speed, which bugs they catch and how soon, and the cost of judging them.
// It compares the results with the project's targets. It is what `cluster bench chaos` prints.
//
//	speed.go     simulated time and faults for each unit of processor time; faults of real runs
//	module.go    simulated time with the user's module
//	planted.go   planted bugs, and the known defects of hashicorp/raft: caught, and survived by node
//	localise.go  finding the bytes in which two states differ, down to the message
//	linear.go    linearizability of a long history
//
// Speeds are of one processor: what counts is processor time, not the time that a busy machine gives to others.
package bench
