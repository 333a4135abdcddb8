// Package stacks finds in the goroutines' stack traces why a test's run has stalled or crashed.
//
// Virtual time advances when every goroutine of a testing/synctest bubble is durably blocked. A goroutine that waits
// for a sync.Mutex is not. So if the mutex's holder sleeps or waits for a call, both wait for ever. [AwaitStall] finds
// that state. A slow bubble always has a goroutine that can run, and is never reported.
//
// [OwnPanic] tells a panic of the test's code from one of a replica. [All] lets the caller inspect the goroutines
// of a bubble.
package stacks
