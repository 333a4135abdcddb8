// Package fsmtest checks that a hashicorp/raft state machine is deterministic and that its snapshots are complete.
//
// Every replica applies the same commands, so every replica must reach the same state. That also holds after a restart,
// and after restoring another replica's snapshot. [Run] searches for violations of this contract. It needs no
// assertions and no server:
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
// Run generates commands and delivers them to several machines, in each of the ways that raft may use. It then compares
// the results of Apply, the restored snapshots and the machines' memory (a "machine" is one instance of your raft.FSM):
//
//	           ┌─ one by one ──────────────────────────┐
//	           ├─ the same again, and hours apart ─────┤
//	commands ──┼─ snapshot, Restore, and on from there ┼── the same answers, snapshots and memory?
//	           ├─ snapshot while commands are applied ─┤
//	           └─ in batches, with bytes reused, … ────┘
//
// Memory is compared by reflection, through unexported fields, pointers, containers and cycles. This finds fields that
// the snapshot omits, which a comparison of snapshots would miss. The comparer is that of cluster fuzz
// (fsmtest/judge/image). Functions, channels, locks, loggers, files and connections are skipped. State in such
// places is compared through the snapshots that a machine writes after Restore (unseen.go), and those of machines that
// apply the commands at different times (unseen_clock.go).
// With [Options.Open], machines also restart on their own disk (restart.go).
//
// # In a cluster
//
// A machine that passes then runs in simulated clusters with real raft instances, in virtual time. Replicas lose power,
// are partitioned and receive snapshots. Each must reach the same state as a machine that only applies the log.
// go test -short skips this part.
//
//	scenario ─► cluster (cluster.go, drive.go) ─► member (member.go): raft behind raftguard
//	                                                ├─► the machine (driven.go, writing.go)
//	                                                └─► chaos/ground, snapshots.go: network, log, snapshots
//
// verdict.go compares the replicas, and search.go shrinks a failing scenario.
//
// The faults are those of Lockstep's plan language: episode.go generates them, and faults.go injects and heals them.
// On Linux with amd64, a seed's clusters run the same way each time (exactly.go). The log says whether they did.
//
// With [Options.Client], every second cluster also serves concurrent clients (ask.go). Their history must be
// linearizable (linear.go).
//
// # Failures and notes
//
// A failure names the difference and lists a minimal set of commands that causes it. Its last line is the command that
// reproduces it. A note does not fail the test; go test -v shows it. Notes report:
//
//   - snapshots whose bytes differ though they restore the same state;
//   - snapshots that differ while some state is skipped, so that its determinism could not be judged;
//   - state that comes from Log.AppendedAt;
//   - memory that differs where neither answers nor snapshots do;
//   - leaked goroutines;
//   - errors, panics and differences that were seen once but did not recur (unconfirmed.go);
//   - SQLite tables that could not be read;
//   - clusters whose answers to clients could not be checked within the search's limit;
//   - patterns of [Options.Ignore] that match nothing, or hide everything;
//   - tests in virtual time (pauses between commands, simulated clusters) that did not finish.
//
// Lines that begin with "skipped" say what else a pass did not check, such as clusters that stalled, or runs with
// pauses for which no time was left.
//
// Values that differ even between identically treated machines, such as a directory name, a start time or a
// process-wide counter, are not reported.
//
// # Flags
//
// -fsmtest.seed=3 runs one seed. -fsmtest.seeds=1000 runs 1000 seeds.
//
// # Subfolders
//
// The packages below judge and internal test a raft.FSM natively for cluster fuzz and cluster drill raft. The folder
// public has tests of open-source state machines.
//
// # Goroutines
//
// Run calls the machine from one goroutine, as raft does. Only Persist runs concurrently with Apply. Run holds the
// machine's mutexes while it reads memory, so it works with background goroutines and the race detector. The parts in
// virtual time run in child processes, which execute the test binary with only this test. So TestMain and the test's
// set-up run again in each; for deterministic cluster runs, that is once per seed. In those processes, replicas,
// requests and a real-time watchdog have their own goroutines.
package fsmtest
