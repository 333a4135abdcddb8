package storedstate

import (
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"sync"
	"time"
)

// progressEvery is the time between two reports of progress.
const progressEvery = 250 * time.Millisecond

// progressReader reports how much of a backup file was read, and fails when the context ends.
type progressReader struct {
	io.Reader
	finder     *finder
	name       string
	read, size int64
	reported   time.Time
}

func (r *progressReader) Read(b []byte) (int, error) {
	if err := r.finder.ctx.Err(); err != nil {
		return 0, err
	}
	if time.Since(r.reported) >= progressEvery {
		r.reported = time.Now()
		amount := fmt.Sprint(r.read >> 20)
		if r.size > 0 { // a pipe has no size
			amount += fmt.Sprint(" of ", r.size>>20)
		}
		r.finder.Progress(fmt.Sprintf("reading %s: %s MiB", r.name, amount))
	}
	n, err := r.Reader.Read(b)
	r.read += int64(n)
	return n, err
}

// WatchWrites calls progress(step) at once. Until stop is called, a goroutine then calls progress periodically with
// step and the size of the files below dir, if that is at least 1 MiB.
func WatchWrites(dir, step string, progress func(string)) (stop func()) {
	progress(step)
	quit := make(chan struct{})
	var watching sync.WaitGroup
	watching.Go(func() {
		tick := time.NewTicker(progressEvery)
		defer tick.Stop()
		for {
			select {
			case <-quit:
				return
			case <-tick.C:
				if mib := sizeOf(dir) >> 20; mib > 0 {
					progress(fmt.Sprintf("%s: %d MiB written", step, mib))
				}
			}
		}
	})
	return func() { close(quit); watching.Wait() }
}

// sizeOf returns the size of the files below dir. Errors are ignored: files are renamed while it looks.
func sizeOf(dir string) (size int64) {
	_ = filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			if info, err := entry.Info(); err == nil {
				size += info.Size()
			}
		}
		return nil
	})
	return size
}
