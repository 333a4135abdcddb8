// Package offline implements the commands for stored state: verify, inspect, diff, replay, import, backup and restore.
// Only backup, and diff when it is given addresses, contact a running cluster.
package offline
