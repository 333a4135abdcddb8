package fsmtest

import "time"

// checks lists the checks that every script goes through, in the order of reporting. More basic defects come first,
// since they can also cause later checks to fail.
var checks = []*check{
	lateWriteCheck,
	repeatCheck,
	restoreCheck,
	overwriteCheck,
	smallReadsCheck,
	meanwhileCheck,
	failedSnapshotCheck,
	{
		name:          "reused bytes",
		other:         variant{reuse: true},
		headline:      "the machine keeps Log.Data, and changes when those bytes are used for something else",
		sides:         [2]string{"with the bytes left alone", "with the bytes overwritten"},
		reason:        "After Apply, the bytes belong to raft and its log store. Copy what the machine keeps.",
		alwaysExplain: true,
	},
	batchCheck,
	recoveryCheck,
	{
		name:     "AppendedAt",
		other:    variant{shift: 26 * time.Hour},
		headline: "state comes from Log.AppendedAt",
		sides:    [2]string{"appended one day", "appended another day"},
		reason:   "All replicas see the same AppendedAt, but raft keeps it for operators only: it may jump, or be missing. A time in the command is safer.",
		note:     true,
	},
}
