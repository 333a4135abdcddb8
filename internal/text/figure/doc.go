// Package figure formats benchmark results for `cluster bench`. A [Figure] is one measurement: its description, its
// target, its result, and whether the target is met.
package figure
