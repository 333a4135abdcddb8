// Package recorded replays logs whose outcomes a release has recorded. Comparing replicas cannot find a fault that all
// of them share, such as a changed result, hash or encoding. Comparing them with a release can.
//
//	generator (record_test.go) ── run once, by release ccafad55 ──► logs/N.gob.gz
//	logs/N.gob.gz ── Replay, with a run's options and random checkpoints and restores ──► the same outcomes?
//
// A log holds random rounds in their stored form, a few checkpoints, and for each round the root and digests of the
// results and of what reads returned (observe.go). The logs cover rule sets 1 to 4. They end by deleting every
// canister, after which no page may be left.
//
// The outcomes are those of the release, right or wrong: a difference shows that a replicated outcome has changed.
// So the files never change. A new rule set gets further logs, recorded by the first release that has it.
//
// The package starts no goroutines of its own.
package recorded
