//go:build !unix

package replay

import "fmt"

func (f *Folder) lock() error { return nil }

func (f *Folder) openLog() error {
	return fmt.Errorf("log %s: reading a replica's log needs mmap, which this system lacks", f.Path)
}
