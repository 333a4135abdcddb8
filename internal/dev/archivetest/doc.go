// Package archivetest runs a state machine without Raft, and records its rounds, for the tests of archives. A test
// controls its clock.
package archivetest
