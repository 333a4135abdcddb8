// Package follow copies a running cluster's committed rounds into an archive, for `cluster backup --follow`. It is an
// ordinary client and executes nothing, so its failures cannot stop a replica.
//
//	each second:  confirm the leader ─▶ its applied round ─▶ download the log up to there ─▶ append, mark, sync
//
// # Invariants
//
//   - Only rounds that a leader has applied are kept. The log's route also sends uncommitted ones.
//   - A history continues only if the cluster confirms the root of its last mark. Otherwise a new one begins.
//   - A download that fails keeps the rounds whose roots it has seen attested (backlog.go).
//   - On a full disk, extra bases and the download of a base give way to rounds.
//   - Once a leader has answered, a failure is a warning, and is retried. Only those that need an operator end the
//     writer: a lasting refusal of its token, and rounds that it cannot read (giveup.go).
//
// # Goroutines
//
// Polling never waits for large files or for a follower. One goroutine downloads a base, one asks the replicas to keep
// their logs, and one deletes old files. All end before Run returns.
package follow
