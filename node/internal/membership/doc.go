// Package membership decides which cluster a replica belongs to, and tracks and changes that cluster's members.
// Package raftconfig holds the rules for a change; this package applies them to Raft. A [Manager] owns these parts:
//
//	identity.go          the cluster identity, which handshakes compare
//	bootstrap.go         whether a new replica starts a cluster or joins one
//	bootstrap_entry.go   the log entry that sets identity and rule set (fsm.Charter)
//	config_gossip.go     keeps the PeerTable current, from the log, checkpoints and peers
//	reconciler.go        carries out membership changes on the leader
//
// If every new replica wrote its own list of members as the first log entry, two lists would make two leaders. So a new
// replica asks the others first. The identity comes in the cluster's first round: Raft decides which one counts, and a
// majority of empty disks cannot replace it.
//
// A replica with an empty disk does not vote. Once it has learned the term, its acknowledgements count towards a
// majority. Otherwise a cluster of three with one replica down and one joining could commit nothing, and the joining
// one could never catch up. So a disk may be replaced only while the others are up and agree.
//
// # Order of calls
//
//	New ► Intercept ► raftguard.Open ► Recover ► PrepareBootstrap ► Guards.Start ► Start
//	StopBootstrap ► StopReconciler ► Guards.Shutdown ► Guards.Close ► Close
//
// # Invariants
//
//   - A replica that stores a client's message knows its cluster identity permanently, and ignores leaders and
//     candidates that do not share that identity.
//   - A replica that knows that it has lost its data never bootstraps a cluster.
//   - Two restores of one backup become two clusters: the first leader of each commits a random identity.
//   - A requested membership change is recorded in the log, so any leader can complete it.
//
// # Goroutines
//
// The reconciler runs until StopReconciler, and the bootstrap until the replica has a cluster or StopBootstrap. Their
// requests to peers end with the network; Close waits for them.
package membership
