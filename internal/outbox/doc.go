// Package outbox gathers the small writes of many goroutines into few large ones. A lone write leaves at once.
//
//	Write, Write, Write ──► Box ──► one goroutine: Read ──► a connection
package outbox
