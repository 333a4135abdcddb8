// Package storedstate is the one reader of a user's stored state. Recoveries (cluster import and restore) and their
// rehearsals (drills, chaos runs and other commands with --data) all get their state from Find.
//
//	backup file, gzipped or not ───────────────────────── unpack ───────┐
//	archive ─ the base before the moment ──────────────── its rounds ───┤
//	folder ─ survey ─ rank ─┬─ a stopped replica's log ── apply it ─────┼─▶ Found ── verify, copy ─▶ State
//	                        └─ a checkpoint ────────────────────────────┘   (Find)                   (Open)
//
// Every checkpoint in a folder is a candidate, and so is every stopped replica's log, as far as it can be read. Find
// first chooses the cluster, if the candidates belong to several. It then takes the most up-to-date candidate by Raft's
// rule: the highest term, then the highest index. If that one is corrupt, it goes on to the next replica.
//
// Package timeline replays the rounds of archives and logs (rebuild.go). OpenPast offers them for listing calls.
// OtherModules compares the modules in a cluster's folder with the caller's, before its replicas start (modules.go).
//
// # Invariants
//
//   - The source may be of any release. It is only read, and may be on a read-only file system. A stopped replica
//     cannot start while its log is read.
//   - Found.Notes names everything in the source that may hold writes which the chosen state lacks. Found.Omits
//     is set unless those writes cannot have been acknowledged, or the caller has said where to stop.
//   - The checkpoint of Open shares no file with the source, and every page of it was verified against its hash.
//
// # Goroutines
//
// While a checkpoint is copied, one goroutine reports the progress.
package storedstate
