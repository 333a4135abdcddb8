package datadir

import (
	"fmt"
	"path/filepath"
	"strings"
	"unicode"

	"github.com/lockstep-raft/lockstep/internal/logstore"
)

// Rescue is the command that makes a replica's new folder of what another folder still holds: its newest sound checkpoint, and the log behind that. It
// is typed once for each member, with the same source.
func Rescue(source, folder, cluster, id string, members []string) string {
	text := fmt.Sprintf("cluster import %s --data %s --cluster-id %s --id %s", quoted(source), quoted(folder), cluster, id)
	for _, m := range members {
		if m != id {
			text += " --member " + m
		}
	}
	return text
}

// quoted is a path as a shell takes it.
func quoted(path string) string {
	plain := func(r rune) bool {
		return unicode.IsLetter(r) || unicode.IsDigit(r) || strings.ContainsRune("/._-+:@%,=", r)
	}
	if path != "" && strings.TrimFunc(path, plain) == "" && strings.IndexFunc(path, func(r rune) bool { return !plain(r) }) < 0 {
		return path
	}
	return "'" + strings.ReplaceAll(path, "'", `'\''`) + "'"
}

// SingleReplicaAdvice says what can be done for a single replica whose folder it cannot go on with.
func SingleReplicaAdvice(dir, cluster, id string) string {
	const copied = "no other replica can send it: put a sound copy of the data folder in its place"
	if !rescuable(dir) {
		return copied + "; nothing in this one can be read any more"
	}
	folder := dir + "-rescued"
	return fmt.Sprintf("%s, or keep all that can still be read in this one with\n  %s\nand start the node with --data %s", copied,
		Rescue(dir, folder, cluster, id, nil), quoted(folder))
}

// rescuable reports whether a folder has a checkpoint, or a log from its first entry on.
func rescuable(dir string) bool {
	found, err := filepath.Glob(filepath.Join(dir, CheckpointsDir, "checkpoint-*", "manifest"))
	if err != nil || len(found) > 0 {
		return err == nil
	}
	logs, err := logstore.Salvage(filepath.Join(dir, RaftFile))
	if err != nil {
		return false
	}
	first, err := logs.FirstIndex()
	return logs.Close() == nil && err == nil && first == 1
}

// LostError refuses to begin a single replica anew that belonged to a cluster.
func LostError(dir, cluster, id string) error {
	return &DataDirError{dir, "has lost its log and its checkpoints, and is not new: " + SingleReplicaAdvice(dir, cluster, id) +
		"; to begin with nothing, name an empty folder"}
}
