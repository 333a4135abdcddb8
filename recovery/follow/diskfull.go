package follow

import (
	"errors"
	"fmt"
	"strings"
	"syscall"
)

func isDiskFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// makeRoom frees the space that rounds need more, and reports whether there was any. A history's first base is spared:
// without it, the rounds are of no use.
func (f *follower) makeRoom() bool {
	d := f.base
	isDropped := d != nil && f.archive.HasBase()
	if isDropped {
		f.dropBase()
		f.pauseOf(d).fail(f.Interval)
		f.Warn("the disk is full, so a backup is put off")
	}
	return f.removeExtraBases() || isDropped
}

// removeExtraBases reports whether it has deleted any.
func (f *follower) removeExtraBases() bool {
	removed, err := f.archive.RemoveExtraBases()
	if err != nil {
		f.Warn(fmt.Sprint("cannot delete all extra backups: ", err))
	}
	if len(removed) == 0 {
		return false
	}

	f.replay.loseExtras()
	f.replayPause.fail(maxBaseBackoff)
	f.Warn("the disk is full, so these extra backups are deleted, and a restore takes longer: " +
		strings.Join(removed, ", "))
	return true
}
