package bitrot

import (
	"io/fs"
	"os"
)

// OnlyIn reports whether all hard links to the file are below dir. Another link may be a user's backup, which a change
// in place would corrupt too. If a replica changes the folder meanwhile, the result may be false.
func OnlyIn(dir string, file fs.FileInfo) bool {
	var inside uint64
	stable := true
	err := fs.WalkDir(os.DirFS(dir), ".", func(_ string, entry fs.DirEntry, err error) error {
		if err != nil || entry.Name() != file.Name() { // a page file has the same name in all checkpoints
			return err
		}
		info, err := entry.Info()
		if err == nil && os.SameFile(info, file) {
			inside++
			stable = stable && links(info) == links(file) // a new link must not make up for one outside
		}
		return err
	})
	return err == nil && stable && inside == links(file)
}
