// Package fsmtest tests any state machine of hashicorp/raft.
//
// Every replica applies the same commands, so every replica must reach the same state. That also holds after a restart, and after restoring
// another replica's snapshot. [Run] takes a machine and looks for whatever breaks that. It needs no assertion and no server:
//
//	func TestFSM(t *testing.T) {
//		fsmtest.Run(t, fsmtest.Options{
//			New:     func(t testing.TB) raft.FSM { return store.New() },
//			Command: func(r *rand.Rand) []byte { return fmt.Appendf(nil, "set k%d %d", r.IntN(8), r.IntN(100)) },
//		})
//	}
//
// # What it does
//
// Run draws a list of commands and feeds it to several machines, each in another way that raft has. Then it compares what Apply
// answered, what snapshots restore, and the memory of the machines:
//
//	           ┌─ one by one ──────────────────────────┐
//	           ├─ the same again, and hours apart ─────┤
//	commands ──┼─ snapshot, Restore, and on from there ┼── the same answers, snapshots and memory?
//	           ├─ snapshot while commands are applied ─┤
//	           └─ in batches, with bytes reused, … ────┘
//
// The walk through memory needs no help. It follows unexported fields, pointers, containers and cycles. So it also finds a field that no
// snapshot has, where two snapshots would look alike. Functions, channels, locks, loggers, files and connections are passed over.
//
// # In a cluster
//
// A machine that passes then runs in simulated clusters of real rafts, in virtual time. Replicas lose their power, are cut off, and are sent snapshots.
// Each replica must come to what the log alone gives. This part needs Go 1.25, and go test -short leaves it out.
//
//	story (scenario.go) ─► cluster (cluster.go, drive.go) ──► member, life (member.go): raft behind internal/raftguard
//	                                                           │                └──► the machine (driven.go, writing.go)
//	                                                           └──► internal/ground, snapshots.go: network, log, snapshots
//	verdict.go compares them with a machine that only applies the log. search.go leaves out the steps that a finding does not need.
//
// The faults are those of Lockstep's plan language: episode.go draws them, and faults.go begins and ends them.
// On Linux with amd64, a seed's clusters run the same way each time (exactly.go). The log says whether they did.
//
// With [Options.Client], clients ask the replicas of every other cluster (ask.go). Their answers must be linearizable (linear.go).
//
// # What is a failure, and what a note
//
// A failure says what differs, and lists the fewest commands that show it. Its last line repeats it.
// A note is for the owner to judge; go test -v shows it. Notes report:
//
//   - snapshots whose bytes differ though they restore the same state;
//   - state that comes from Log.AppendedAt;
//   - memory that differs where neither answers nor snapshots do;
//   - goroutines that are left over;
//   - a part in virtual time that did not run to its end.
//
// Machines that are treated alike show what differs by itself: a folder, a start time, a count of this process. That is no finding.
//
// # Flags
//
// -fsmtest.seed=3 runs one seed. -fsmtest.seeds=1000 runs so many.
//
// # Goroutines
//
// Run calls the machine from one goroutine, as raft does. Only Persist has its own, beside Apply. While Run looks at memory it holds the
// machine's mutexes, so background goroutines and the race detector are no trouble. The parts in virtual time are processes of their own: the
// test's binary, started again with this test only. So TestMain and the test's set-up run again, once for each seed of exact clusters.
// In those processes, replicas, requests and a real-time watchdog have their own goroutines.
package fsmtest
