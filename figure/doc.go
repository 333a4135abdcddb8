// Package figure formats measurements against the project's targets. Each figure says what was done, the
// target, the result, and whether the target is met. `cluster bench` prints them.
package figure
