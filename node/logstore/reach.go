package logstore

import (
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/raftguard"
)

// Reach returns the last entry of the log file at path that follows the index after without a gap or corruption. That
// is how far the log can extend a checkpoint of that index. The entry is zero if there is none. If the log has further
// entries, or cannot be opened, the error says why; the entry is valid all the same.
func Reach(path string, after uint64) (last raft.Log, err error) {
	file, err := Salvage(path)
	if err != nil {
		return last, err
	}
	defer file.Close()
	log := raftguard.CheckedLog(file)
	end, err := log.LastIndex()
	for index := after + 1; err == nil && index <= end; index++ {
		var entry raft.Log
		if err := log.GetLog(index, &entry); err != nil {
			return last, fmt.Errorf("log entries %d to %d: %w", index, end, err)
		}
		last = entry
	}
	return last, err
}
