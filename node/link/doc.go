// Package link carries the connections between replicas. It decides who may connect, checks that bytes arrive as
// sent, and can close all connections at once. It knows nothing of what is said on them.
//
// A dialled connection begins with a greeting (greeting.go): both nodes say what they are (hello.go), and whether they fit together
// (acquaintances.go). If they do not, the connection ends with the reason on both sides. Frames with checksums follow in both directions (frames.go). Layer owns the listener
// and every connection (layer.go); it is the StreamLayer of hashicorp/raft's network transport, and gives connections for a
// checkpoint to their taker. How many connections others can hold open here is bounded (accepted.go), and what one may bring before it is
// answered (Config.MessageBytes).
//
// With Config.Keys, TLS lies below the greeting, and each side's certificate must name its node (secure.go). Replicas that exchange no message
// of Raft can still swap a note: so a new member learns of its cluster (notes.go).
//
// Layer starts no goroutine. A greeting is read by whoever reads first from an accepted connection.
package link
