// Package pastcalls lists the calls of a timeline, and finds the call that has changed a field of a Go program. A log
// holds neither results nor states, so both execute the rounds again.
//
// The package starts no goroutines itself. Its texts are single lines without control characters.
package pastcalls
