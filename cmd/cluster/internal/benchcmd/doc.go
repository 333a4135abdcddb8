// Package benchcmd implements "cluster bench". Its chaos subcommand is in package chaoscmd.
package benchcmd
