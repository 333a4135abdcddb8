// Package protocol has the messages between the judge of a raft.FSM and the process that runs the machine.
//
//	judge ── Request ──▶ descriptor 3 ──▶ package machine, in the user's test binary
//	      ◀── Response ── descriptor 4 ◀──╯
//
// Both streams are gob. Requests may overlap, as Persist and Apply do, so a response has the ID of its request.
// Both sides come from one build of Lockstep, so the messages have no version.
package protocol
