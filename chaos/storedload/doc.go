// Package storedload converts a stored state to the terms of package workload, so that a run can start from it.
package storedload
