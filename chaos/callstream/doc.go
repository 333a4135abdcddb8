// Package callstream lets the testbed treat each line of a stream of calls (package callline) as a single request.
//
//	client ══▶ Split ──▶ recorder, faults, retries ──▶ Joiner ══▶ replica
//	                 ──▶                           ──▶
//
// So a generated client and a replica both run the code of their streams, and everything between them has one
// implementation for both kinds of calls.
//
// # Invariants
//
//   - A line that gets no response breaks its client's stream, as a single request would lose its connection.
//   - A line is answered with callline.NotTaken only if no replica has run it.
//   - Neither half lets time pass, or orders the calls. Lines overtake each other as single requests do.
//
// # Goroutines
//
// Split has two for each stream, and one for each unanswered line. A Joiner has one for each stream to a replica, which
// it closes after 10 s without calls.
package callstream
