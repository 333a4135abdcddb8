// Package history records the events of a chaos run. Checkers and reports work from this record alone.
//
//	{"format":2,"replicas":3,"seed":42,"plan":"9f0c…","layer":"sim"}
//	{"at":1000000,"kind":"started","node":1}
//	{"at":2500000,"kind":"role","role":"leader","node":1,"term":2}
//	{"at":3000000,"kind":"invoked","class":"update","client":4,"op":1,"session":9,"seq":1,"text":"kv.put","data":"a=1"}
//	{"at":4100000,"kind":"applied","node":1,"term":2,"index":5,"round":1,"root":"ab…"}
//	{"at":4200000,"kind":"returned","outcome":"ok","op":1,"index":5,"round":1,"ran":1,"text":"replied"}
//
// A history is a JSON Lines file: a header, then one event per line. It is append-only, so the history of a killed run
// is still readable. A run passes its events to a Recorder, which writes them and forwards them to an online checker. A
// Scanner reads them back, so a newer checker can verify an old run. docs/reference/histories.md defines the format.
//
//	runner ──Add──► Recorder ──► history.jsonl, faults.jsonl ──Scanner──► checkers, report
//	                   └──Observe──► checkers, online
//
// A WatchReport is the recorded outcome of a watch's poll (watch_report.go).
//
// # Invariants
//
//   - The table kindSpecs defines the fields of each kind of event. Recorder and Scanner reject events that do not
//     match.
//   - Events carry their own time, as a duration since the start of the run. The package never reads a clock.
//   - Lines are in the order in which the recorder received them. Events of one node or client are in the order in
//     which they happened. Other events are ordered by Event.At, as accurately as the runner's clock allows.
//   - A call succeeds, is refused, or has an unknown outcome. A call that never returned is unknown, never refused.
//
// The package starts no goroutines. Separating recording from checking follows porcupine and etcd's robustness tests.
package history
