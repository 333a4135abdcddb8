// Package connbuffer combines the small writes of many goroutines into a few large ones. A single write is not delayed.
//
//	Write, Write, Write ──► Buffer ──► one goroutine: Read ──► a connection
package connbuffer
