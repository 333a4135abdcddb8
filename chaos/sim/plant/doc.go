// Package plant holds bugs that are planted into a simulated cluster, to see that the checkers find them. A checker that has never
// been seen to fail has shown nothing.
//
//	sim.Options.Seams ◄── Plant.Seams: layers around the log, the votes, the files, the state machine, the network,
//	                            │      and the trackers of memories
//	                            │
//	   plan that provokes it ───┴──► run ──► verdict ──► is the violation one that the plant expects?
//
// Plants are filed by what they break:
//
//   - machine.go: applying rounds.
//   - memory.go: finding, merging and laying out pages.
//   - checkpoint.go: writing a state.
//   - log.go, network.go: storing and sending.
//   - bank.go: behaviour that all replicas share.
//   - recorder.go: the checkers' input.
//   - upstream.go: hashicorp/raft, by its own defects. defect.go names them, and unread.go puts a mended defect back.
//
// Each plant notes where and when it acts (act.go).
//
// Nothing in production code knows of plants: each is a layer around a public interface. A plant says in a sentence what is wrong
// and which checkers are to find it. Four kinds besides the ordinary ones:
//
//   - Bare plants take node's guards away: a known defect of hashicorp/raft then shows. With Guarded the same plan runs on node
//     and must be survived.
//   - BareRaft is raft without the guards and no plan of its own: drawn plans show what is wrong with it. A witness tells which known defect
//     caused a violation (witness.go, Causes).
//   - Blind plants are mutants of what the checkers see: an ordinary bug that must then go unnoticed by the checker that it is about.
//     One that is found all the same shows that the mutant changes nothing.
//   - canary always fails: it shows that the alarm rings.
//
// The only goroutines are those of late (log.go), which end with their writes.
package plant
