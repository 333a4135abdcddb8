// Package report writes the output directory of a chaos run. The directory holds an HTML page for people, and the
// history from which Rejudge computes a new verdict.
//
//	plan            the plan's text
//	lockstep-build.txt
//	                the executable that made the run; Rejudge keeps it
//	history.jsonl   all events
//	faults.jsonl    the fault events
//	roots.csv       round, index and each replica's root
//	logs/n1.log …   each replica's output; for a simulated replica, its events as text
//	interfaces/     NAME.did for each of the user's modules that has a Candid interface, and NAME.commands.json
//	verdict.json    the verdict, with every checker's finding
//	output.txt      the output of a simulation that crashed
//	report.html     the verdict, the violations, a timeline of faults, replicas, throughput and agreement, and
//	                porcupine's diagram of the newest calls or of those around a violation
//
// The page depends only on the history, the verdict and the interfaces, so it can be rebuilt for an old directory. It
// embeds its style, script and data, and needs no network. Its size hardly grows with the run: long runs are
// downsampled, and of very many faults and events only the newest are kept. The page says what it omits.
//
// The history is never held in memory, except by Load. A first pass outlines it (outline.go), and a second one writes
// the files (derived.go). Memory grows with the number of faults and with the lag of the slowest replica, and not with
// calls or rounds.
//
// Live draws the same timeline for a running cluster, from a bounded window of events in memory.
//
// The package starts no goroutines. The history is appended to from Create until Finish. Finish writes the other files
// atomically.
package report
