// Package record turns the steps of a state machine into a story.Story.
//
//	Recorder.Add, after each step ─▶ the first and the last steps, each with the states around it (recorder.go)
//	Recorder.Story ─▶ calls and results with Go's names (program.go), stacks and log lines (output.go),
//	                  changed fields and states (fields.go)
//
// # Invariants
//
//   - Add reads no memory and formats nothing, so a long run costs little. Story does both, for the kept steps only.
//   - Every limit counts steps, bytes or reads, and none reads a clock, so a story repeats.
//   - A private story holds no field and no log line.
//
// The package starts no goroutines.
package record
