// Package hostlimit identifies the operating system limit that caused an error, and the setting that raises it. It
// also reads the limits that budgets follow: open files, memory and shared memory.
//
// The kernel reports only "too many open files" or "cannot allocate memory". Errors are explained where they leave the
// program: in a replica's state and log, in answers to clients, and on the command line. They are recognised by their
// text, since the engine, raft, bbolt and child processes pass on no errno.
//
// The advice depends on the host, so it must never become part of a message's result, on which replicas must agree.
package hostlimit
