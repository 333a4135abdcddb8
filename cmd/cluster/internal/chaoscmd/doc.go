// Package chaoscmd implements the commands that run a cluster under a plan: run, chaos and bench chaos.
package chaoscmd
