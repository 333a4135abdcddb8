// Package telemetry holds what operators observe of a node: Prometheus metrics, warnings about the disk, a buffer of
// recent log lines, traces of single messages, and the adapter for Raft's logger.
//
// Nothing here affects the replicated state. All types are safe for concurrent use, and bound their memory. Metric
// names are released API.
package telemetry
