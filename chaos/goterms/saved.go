package goterms

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"
)

// File is the name under which the folder of a report keeps the Terms of its run, as JSON.
const File = "go-names.json"

// maxFileBytes limits the size of a File that is read.
const maxFileBytes = 4 << 20

// Saved returns the terms in the folder of a report. It returns none if the file is missing or invalid: the report can
// be shown with the module's names.
func Saved(dir string) (t Terms) {
	f, err := os.Open(filepath.Join(dir, File))
	if err != nil {
		return nil
	}
	defer f.Close()

	if json.NewDecoder(io.LimitReader(f, maxFileBytes)).Decode(&t) != nil {
		return nil
	}
	return t
}
