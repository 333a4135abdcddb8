package datadir

import (
	"encoding/binary"
	"hash/crc32"
	"os"
	"path/filepath"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// The file of a CommitHint, with big-endian numbers:
//
//	size  field
//	4     magic "LSC1"
//	8     index
//	8     term
//	4     CRC-32 of the above
const (
	commitMagic = "LSC1"
	commitBytes = 24
)

// CommitHint implements raftguard.CommitHint: it stores the newest entry known to be committed in a file. The file is
// overwritten in place and never synced, so it survives the end of the process, but may hold an older entry after a
// power failure. A missing or corrupt file is ignored.
type CommitHint struct{ file *os.File }

// OpenCommitHint opens or creates the directory's hint.
func (d *Dir) OpenCommitHint() (*CommitHint, error) {
	file, err := os.OpenFile(d.File(CommitFile), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	return &CommitHint{file: file}, nil
}

func encodeCommit(p raftguard.Position) []byte {
	b := append(make([]byte, 0, commitBytes), commitMagic...)
	b = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, p.Index), p.Term)
	return binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b))
}

// Load implements raftguard.CommitHint.
func (h *CommitHint) Load() raftguard.Position {
	var b [commitBytes]byte
	_, err := h.file.ReadAt(b[:], 0)
	p := raftguard.Position{Index: binary.BigEndian.Uint64(b[4:]), Term: binary.BigEndian.Uint64(b[12:])}
	if err != nil || [commitBytes]byte(encodeCommit(p)) != b {
		return raftguard.Position{}
	}
	return p
}

// Store implements raftguard.CommitHint. Write errors are ignored: the log reports a failing disk.
func (h *CommitHint) Store(p raftguard.Position) {
	_, _ = h.file.WriteAt(encodeCommit(p), 0)
}

// Close closes the file.
func (h *CommitHint) Close() error { return h.file.Close() }

// StoredCommit returns the newest entry that the replica in a folder knew to be committed, or zero if it has no record.
// It writes nothing.
func StoredCommit(folder string) raftguard.Position {
	file, err := os.Open(filepath.Join(folder, CommitFile))
	if err != nil {
		return raftguard.Position{}
	}
	defer file.Close()
	return (&CommitHint{file: file}).Load()
}

// LostCommits lists the quarantine folders of the data directory dir whose logs hold committed entries that the cluster
// has lost. Quarantine marks such folders.
func LostCommits(dir string) (lost []wire.LostCommitReport) {
	entries, _ := os.ReadDir(filepath.Join(dir, QuarantineDir)) // usually there is none
	for _, e := range entries {
		folder := filepath.Join(dir, QuarantineDir, e.Name())
		if reason, err := os.ReadFile(filepath.Join(folder, layout.LostCommitsFile)); err == nil {
			lost = append(lost, wire.LostCommitReport{Folder: folder, Reason: strings.TrimSpace(string(reason))})
		}
	}
	return lost
}
