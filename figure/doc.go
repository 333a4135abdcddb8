// Package figure formats the results of `cluster bench`. Each figure has a description, a target and a result, and
// reports whether the target is met.
package figure
