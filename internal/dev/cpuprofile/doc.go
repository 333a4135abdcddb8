// Cpuprofile runs a command, and prints where its tests have spent their CPU time.
//
// Usage, in the module's root:
//
//	go run ./internal/dev/cpuprofile FILE COMMAND...
//
// It prints the total and the ten costliest entries, writes all entries to FILE, and exits as the command does.
//
// An entry is a package or a script, with all processes that it starts. A package's entry sums all jobs that test it,
// and leaves out its scripts. A script is a test that gives its commands the variable LOCKSTEP_SCRIPT, with its name.
//
// The total is exact. The entries come from samples of /proc, so that tests need no wrapper, which would disable Go's
// cache of results. The time that a process uses after its last sample goes to its parent's entry.
package main
