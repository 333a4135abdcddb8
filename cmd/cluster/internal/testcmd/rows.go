package testcmd

import (
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
)

// BriefRow returns a label and words, wrapped at BriefWidth.
func BriefRow(label string, words []string) string {
	return cli.Fill(BriefWidth, BriefLabel(label), BriefIndent, words)
}

// BriefLabel pads a label to the width of BriefIndent.
func BriefLabel(label string) string { return label + BriefIndent[len(label):] }

// RunWidth is the width of the rows that say what runs.
const RunWidth = 100

const (
	// BriefWidth is the width of the rows that sum up a run.
	BriefWidth = 80
	// BriefIndent is as wide as the label at the start of a row, to align continuation lines.
	BriefIndent = "         "
)
