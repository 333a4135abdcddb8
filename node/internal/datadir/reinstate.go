package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// ReinstateCheckpoints ends the quarantine of the checkpoints that are valid again, and returns their names. It does
// nothing while the directory has another checkpoint. The store must not be open.
//
// A file that is read while another process copies over it looks corrupt, and is whole a moment later. A replica
// without peers has no other copy of its state.
func (d *Dir) ReinstateCheckpoints() (names []string, _ error) {
	dir := d.File(CheckpointsDir)
	valid, quarantined, err := layout.Checkpoints(dir)
	if err != nil || len(valid) > 0 {
		return nil, err
	}

	for _, c := range quarantined {
		from := filepath.Join(dir, layout.QuarantinePrefix+c.String())
		reason := filepath.Join(from, layout.ReasonFile)

		// Verify looks for other files last, so all of the checkpoint is valid if it finds fault with this one.
		_, err := snapshot.Verify(from, fsm.Hashing())
		damage, isDamage := errors.AsType[*snapshot.Damage](err)
		if isValid := err == nil || (isDamage && damage.File == reason); !isValid {
			continue
		}

		if err := os.Remove(reason); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return names, err
		}
		if err := os.Rename(from, filepath.Join(dir, c.String())); err != nil {
			return names, err
		}
		names = append(names, c.String())
	}

	if len(names) == 0 {
		return nil, nil
	}
	return names, fsutil.SyncDir(dir)
}
