// Package command converts between the bytes that a Go method decodes and the values in them. Most Raft programs take
// all commands through one method such as Apply([]byte), and random bytes never get past its decoder.
//
// Package infer describes such a method from its source, as a list of forms: one for each kind of command. A form
// works like a method with typed arguments, so a search can generate, mutate and shrink its values as usual:
//
//	typed argument ──Form.Encode──▶ message for the method ──Method.Decode──▶ typed argument ──Form.Text──▶ Put{Key: "a"}
//
// Both directions pass through two plain shapes (plain.go), which are all that the formats know:
//
//	Candid ◀─candid.go─▶ free value ◀─plain.go─▶ wire value ◀─json.go, gob.go, protobuf.go, msgpack.go─▶ bytes
//
// Entries shows the commands that a native raft.FSM has applied, which come without a module (entry.go).
//
// # Invariants
//
//   - Equal arguments give equal bytes, in every process.
//   - Decode accepts a message only if Encode gives the same bytes again. So it never changes what a call means, and
//     the decoders of the formats need to read only what the encoders write. Only that of MessagePack reads more,
//     for Recognize, and that of gob for Entries.
//   - The program receives only bytes. Nothing in its module depends on this package.
//
// # Goroutines
//
// The package starts none. The result of Load is immutable.
package command
