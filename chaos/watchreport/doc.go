// Package watchreport is the outcome of one poll under package watchcheck, and its form in a history. It is separate so
// that the checkers of histories need no state machine.
//
// A report is recorded as an inspection, since a replica may send its parent only events that every release reads.
package watchreport
