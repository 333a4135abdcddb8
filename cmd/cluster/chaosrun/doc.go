// Package chaosrun runs fault plans on any layer: simulated, on real processes, or on real processes under package
// exact.
//
//	Layer.Open ──► Runner ──► Run(Job) ──► Outcome
//	                 ▲
//	        Batch, Shrinker
//
// A command chooses a Layer once. Everything after that sees only the Runner, and prints the numbers of its Outcomes.
//
// Runner.Generate adds a workload, trackers and knobs to the faults that package plan generates (generate.go).
//
// Batch and Runner.Planted start a goroutine for each run, and wait for all of them. They call their callbacks on the
// caller's goroutine.
package chaosrun
