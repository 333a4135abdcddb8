package datadir

import (
	"fmt"
	"path/filepath"
	"strings"
	"unicode"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node/logstore"
)

// Rescue returns the `cluster import` command line that rebuilds replica id in the new data directory named by folder.
// The state comes from the newest valid checkpoint in source and the log after it.
func Rescue(source, folder, cluster, id string, members []string) string {
	text := fmt.Sprintf("cluster import %s --data %s --cluster-id %s --id %s",
		quoted(source), quoted(folder), cluster, id)
	for _, m := range members {
		if m != id {
			text += " --member " + m
		}
	}
	return text
}

// quoted quotes a path for the shell.
func quoted(path string) string {
	plain := func(r rune) bool {
		return unicode.IsLetter(r) || unicode.IsDigit(r) || strings.ContainsRune("/._-+:@%,=", r)
	}
	if path != "" && strings.TrimFunc(path, plain) == "" &&
		strings.IndexFunc(path, func(r rune) bool { return !plain(r) }) < 0 {
		return path
	}
	return "'" + strings.ReplaceAll(path, "'", `'\''`) + "'"
}

// SingleReplicaAdvice explains how to recover an unusable directory when no peer can send the state.
func SingleReplicaAdvice(dir, cluster, id string) string {
	copied := "no other replica can send it: put a valid copy of the data folder in its place"
	valid, quarantined, _ := layout.Checkpoints(filepath.Join(dir, CheckpointsDir))
	if len(valid) == 0 && len(quarantined) > 0 { // see ReinstateCheckpoints
		copied = "if another process was writing its files, start it again once that has ended. Otherwise " + copied
	}

	if !rescuable(dir) {
		return copied + "; nothing in this one can be read any more"
	}
	folder := dir + "-rescued"
	return fmt.Sprintf("%s, or keep all that can still be read in this one with\n  %s --accept lost-writes\n"+
		"and start the node with --data %s", copied,
		Rescue(dir, folder, cluster, id, nil), quoted(folder))
}

// rescuable reports whether a state can be rebuilt from a data directory: it has a checkpoint, or a log that starts at
// index 1.
func rescuable(dir string) bool {
	if len(fsutil.Glob(dir, CheckpointsDir, layout.CheckpointPrefix+"*", layout.ManifestFile)) > 0 {
		return true
	}
	logs, err := logstore.Salvage(filepath.Join(dir, RaftFile))
	if err != nil {
		return false
	}
	first, err := logs.FirstIndex()
	return logs.Close() == nil && err == nil && first == 1
}

// LostError returns the error for a single replica that has lost all its data. It must not silently start empty.
func LostError(dir, cluster, id string) error {
	return &DataDirError{dir,
		"has lost its log and its checkpoints, and is not new: " + SingleReplicaAdvice(dir, cluster, id) +
			"; to begin with nothing, name an empty folder"}
}
