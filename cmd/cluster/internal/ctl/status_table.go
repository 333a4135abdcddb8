package ctl

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/node"
)

// statusColumn is a column that only a replica's answer fills.
type statusColumn struct {
	title string
	cell  func(*node.StatusReport) any
}

// printTable prints a row for each replica.
func (s clusterStatus) printTable(w io.Writer, onTerminal bool) error {
	columns := s.columns(onTerminal)
	t := cli.NewTable(w)
	fmt.Fprint(t, "REPLICA\tADDRESS")
	for _, c := range columns {
		fmt.Fprint(t, "\t", c.title)
	}

	for _, r := range s {
		fmt.Fprintf(t, "\n%s\t%s", cli.OrDash(r.ID), r.Address)
		if r.Status == nil {
			fmt.Fprint(t, "\tno answer", strings.Repeat("\t", len(columns)-1))
			continue
		}
		for _, c := range columns {
			fmt.Fprintf(t, "\t%v", c.cell(r.Status))
		}
	}
	fmt.Fprintln(t)
	return t.Flush()
}

// columns returns the columns after the address. Scripts rely on those of a pipe. A terminal gets no tracker, and the
// version of Lockstep only if the replicas differ in it.
func (s clusterStatus) columns(onTerminal bool) []statusColumn {
	type report = *node.StatusReport
	newest := s.newest()
	columns := []statusColumn{
		{"STATE", func(x report) any { return x.State }},
		{"ROLE", roleCell},
		{"TERM", func(x report) any { return x.Term }},
		{"ROUND", func(x report) any { return x.Round }},
		{"LAG", func(x report) any { return newest - x.Round }},
		{"ROOT", func(x report) any { return cli.OrDash(x.Root[:min(16, len(x.Root))]) }},
		{"CHECKPOINT", checkpointCell},
	}
	if !onTerminal {
		columns = append(columns, statusColumn{"TRACKER", func(x report) any { return cli.OrDash(x.Tracker) }})
	}
	columns = append(columns, statusColumn{"VOTE", func(x report) any { return vote(x) }},
		statusColumn{"PROGRESS", func(x report) any { return s.progress(x) }})

	version := func(x report) any { return cli.OrDash(shortProgram(x.Program)) }
	switch {
	case !onTerminal:
		columns = append(columns, statusColumn{"PROGRAM", version})
	case s.hasSeveralVersions():
		columns = append(columns, statusColumn{"LOCKSTEP", version})
	}
	return columns
}

func (s clusterStatus) hasSeveralVersions() bool {
	var versions []string
	for _, r := range s {
		if r.Status != nil {
			versions = append(versions, r.Status.Program)
		}
	}
	return len(slices.Compact(versions)) > 1
}

func roleCell(x *node.StatusReport) any {
	if x.Joining {
		return x.Role + " (joining)"
	}
	return x.Role
}

func checkpointCell(x *node.StatusReport) any {
	text := "-"
	if x.Checkpoints.Round > 0 {
		text = fmt.Sprint(x.Checkpoints.Round)
	}
	if x.Checkpoints.Failure != "" {
		text += " (failing)"
	}
	return text
}
