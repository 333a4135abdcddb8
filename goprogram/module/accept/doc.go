// Package accept names the findings about a Go program, and matches them with the owner's //lockstep:accept directives.
//
//	//lockstep:accept clock: leases.Until // only a dashboard shows it
//	                  ╰─┬─╯  ╰─────┬────╯    ╰──────────┬────────────╯
//	                  Check     Subject              the reason
//
// A line with Shapes, as in "Restore: lost,kept Gate.scans", covers only memory: no reply, row or snapshot.
//
// # Invariants
//
//   - A name has no keys, values or line numbers, so it outlasts edits and other logs.
//   - Both engines give one defect the same name. The names of checks are in users' source, and never change.
//
// # Goroutines
//
// The package starts none. A Set is safe for concurrent use.
package accept
