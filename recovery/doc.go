// Package recovery holds the code that protects users' data: it keeps archives, and rebuilds a state from an archive, a
// backup or the folder of a replica. The packages below this folder do the work.
//
//	rounds    100 ····· 180 ····· 250 ····· 310       400 ····· 470
//	history   ├───────────────────────────────┤  gap  ├───────────┤
//	marks     ┬────┬────┬────┬────┬────┬──────┬       ┬────┬──────┬
//	bases        ■                 ■                     ■
//	span         ├────────────────────────────┤          ├────────┤
//
// The picture shows an archive with one gap:
//
//   - A history is a folder with one cluster's rounds, without a gap. A writer begins another when it cannot continue.
//   - A base is an ordinary backup in a history.
//   - A mark is a record of the leader's round and root. The history has every call that was acknowledged before the
//     mark's time.
//   - A span is the part of a history that can be restored, from its first base to its last mark. Corruption splits a
//     history into several spans.
//
// Package follow fills an archive. Each second, it confirms the leader with a linearizable read, downloads its log
// up to the applied round, and asks all replicas to keep the later log. A round counts only once a mark follows it.
//
// A restore begins at storedstate.Find, and has these steps:
//
//  1. Package archive lists the spans. For a folder, package replicadir lists the replicas, and storedstate ranks them.
//  2. Either becomes a timeline.Timeline: rounds without a gap, and stored states among them.
//  3. timeline.Locate finds the round of a moment.Moment. A replica alone may be corrupt anywhere, so for its newest
//     state or a given round, timeline.Salvage does the steps 2 and 3.
//  4. Runner.Rebuild in package timeline chooses a stored state, replays the later rounds and compares the roots.
//  5. Package pastcalls names the first call that is left out. It also lists and searches the calls of a timeline.
package recovery
