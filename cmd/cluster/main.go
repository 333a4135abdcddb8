// Command cluster runs, drives and inspects clusters of replicated WebAssembly canisters.
//
// root.go lists the commands. They are implemented below internal, one package per group: serve (node, up, down), ctl
// (clients of a running cluster), offline (stored data), certs, initcmd, chaoscmd (run, chaos), fuzzcmd, drillcmd and
// benchcmd. Package cli holds the code that all share, and testcmd that of the last four. The tests in this directory
// run the whole program.
package main

import (
	"context"
	"os"

	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/chaos/sim/plant"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
)

func main() {
	if sim.IsChild() { // one simulation of cluster chaos --sim
		sim.Serve(plant.Find)
	}
	streams := cli.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}
	os.Exit(cli.Execute(context.Background(), newRootCommand(), streams, os.Args[1:]))
}
