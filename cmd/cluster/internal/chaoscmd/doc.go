// Package chaoscmd implements the commands that start a cluster to test it: run, chaos, drill and bench chaos.
package chaoscmd
