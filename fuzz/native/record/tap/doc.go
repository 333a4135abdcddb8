// Package tap logs the calls that a unit test makes. Package record compiles it into the user's test binary, and
// inserts calls of it into the user's code. Its functions may be called from any goroutine.
package tap
