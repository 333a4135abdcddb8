// Package layout names the files of data directories, and parses the names of checkpoints. It imports nothing of this
// module, so that writers and readers of a directory can share it.
//
// A local cluster's directory:
//
//	cluster.json  the cluster's name and members
//	lock          locked while a run uses the directory; holds the process ID of that run
//	disposable    exists if cluster up has chosen the directory, until the cluster is continued
//	n1/ n2/ …     the data directory of each replica
//	logs/         each replica's standard output and error
//
// A replica's data directory:
//
//	node.json     metadata: owner, format, cluster identity, members
//	lock          locked with flock(2) while a process uses the directory
//	joining       exists until a new replica has caught up; node.json records this too
//	raft.db       log, term and vote, with checksums (packages logstore and raftguard)
//	commit        the newest entry known to be committed; a hint that may be deleted
//	deaths        the round in which the replica has died (package crashloop); likewise a hint
//	checkpoints/  a snapshot.Store
//	  checkpoint-INDEX-TERM-N/          a checkpoint, with a file named manifest
//	  damaged-checkpoint-INDEX-TERM-N/  a quarantined checkpoint
//	  optional-INDEX-TERM               marks that checkpoint as taken only for a mapping or an extra backup
//	  tmp-…/                            a checkpoint that is being written or removed
//	modules/      cache of compiled modules; may be deleted
//	set-aside/    quarantined logs and checkpoints; a file LOST-COMMITS marks those that the cluster lacks
//	evidence/     round-N/report.json for each divergence
//
// # Invariants
//
// Every release has stored these names, so none of them may change.
package layout
