package agent

import (
	"os"
	"time"
)

// watchedFolder tells whether the entries of a folder may have changed since it was last asked. That costs a small part of reading them.
type watchedFolder struct {
	path     string
	modified time.Time // the folder's time when it was last asked
	looked   time.Time
}

// coarse is more than the step of a file system's clock. Two changes within a step leave the same time.
const coarse = 100 * time.Millisecond

func (f *watchedFolder) mayHaveChanged() bool {
	info, err := os.Stat(f.path)
	if err != nil {
		f.forget()
		return true
	}
	if info.ModTime().Equal(f.modified) && f.looked.Sub(f.modified) > coarse {
		return false
	}
	f.modified, f.looked = info.ModTime(), time.Now()
	return true
}

// forget makes the next answer yes.
func (f *watchedFolder) forget() { f.modified = time.Time{} }
