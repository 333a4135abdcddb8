// Package fsmbuild builds the test binary in which a raft.FSM is judged natively, and records the entries that the
// user's tests apply.
package fsmbuild
