package chaoscmd

import (
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
)

func briefRow(label string, words []string) string {
	return cli.Fill(briefWidth, briefLabel(label), briefIndent, words)
}

func briefLabel(label string) string { return label + briefIndent[len(label):] }

// runWidth is the width of the rows that say what runs.
const runWidth = 100

const (
	// briefWidth is the width of the rows that sum up a run.
	briefWidth = 80
	// briefIndent is as wide as the label at the start of a row, to align continuation lines.
	briefIndent = "         "
)
