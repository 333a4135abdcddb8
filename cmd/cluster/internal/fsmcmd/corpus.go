package fsmcmd

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/logfile"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

// This file reads and writes the log files of --replay and --corpus, in the format of package logfile.

// readReplays reads the logs that the values of --replay name. Each value is a file or a folder.
func readReplays(paths []string) (files []*logfile.File, _ error) {
	for _, path := range paths {
		names, err := sequence.ReplayFiles(path)
		if err != nil {
			return nil, err
		}

		for _, name := range names {
			f, err := logfile.ReadFile(name)
			if err != nil {
				return nil, err
			}
			files = append(files, f)
		}
	}
	return files, nil
}

// readCorpus reads the logs in the folder of --corpus. skipped has an error for each file that is not a valid log. A
// file that cannot be read fails the whole call.
func readCorpus(dir string) (files []*logfile.File, skipped []error, _ error) {
	names, err := sequence.Files(dir)
	if err != nil {
		return nil, nil, err
	}

	for _, name := range names {
		f, err := logfile.ReadFile(name)
		if _, unreadable := errors.AsType[*fs.PathError](err); unreadable {
			return nil, nil, err
		}
		if err != nil {
			skipped = append(skipped, err)
			continue
		}
		files = append(files, f)
	}
	return files, skipped, nil
}

const (
	// recordedPrefix begins the file name of a log that the user's command has recorded.
	recordedPrefix = "recorded-"
	// generatedPrefix begins the file name of a log with a generated entry.
	generatedPrefix = "generated-"
)

// hasRecorded reports whether log has a command that a test or the user has given.
func hasRecorded(log fsmlog.Log) bool {
	isRecorded := func(e fsmlog.Entry) bool { return !e.IsGenerated && !e.IsConfiguration }
	return slices.ContainsFunc(log.Entries, isRecorded)
}

// withoutGeneratedMarks returns a copy of log in which no entry is marked as generated.
func withoutGeneratedMarks(log fsmlog.Log) fsmlog.Log {
	log.Entries = slices.Clone(log.Entries)
	for i := range log.Entries {
		log.Entries[i].IsGenerated = false
	}
	return log
}

// saveInCorpus writes a log to the corpus folder dir, and reports whether it is new there. The file's name is prefix
// and a hash of the entries without their times, so the same entries are saved once, however often they are recorded.
// describe is as in fsmprogram.Program.
func saveInCorpus(dir, prefix string, log fsmlog.Log, describe func([]byte) string) (isNew bool, _ error) {
	file := logfile.File{Log: log}
	comment := "Recorded entries, which may hold secrets."
	if file.HasGenerated() {
		prefix = generatedPrefix
		comment = "A log with generated entries, which the server may never send. It may hold recorded secrets."
	}

	hash := sha256.New()
	for _, e := range log.Entries {
		fmt.Fprintf(hash, "%d %d %t %x %x\n", e.Index, e.Term, e.IsConfiguration, e.Extensions, e.Data)
	}
	path := filepath.Join(dir, fmt.Sprintf("%s%.8x.txt", prefix, hash.Sum(nil)))
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	return true, fsutil.WriteFile(path, file.Format(comment, describe), 0o600)
}
