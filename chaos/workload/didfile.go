package workload

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
)

// ReadFile reads a file that a flag names. It fails if the file has more than limit bytes.
type ReadFile = func(path string, limit int64) ([]byte, error)

// ReadInterface reads the file of --did.
func ReadInterface(read ReadFile, path string) (*candid.Description, error) {
	file, err := read(path, fsm.MaxModuleBytes)
	if err != nil {
		return nil, fmt.Errorf("--did: %w", err)
	}
	if file, err = textfile.Decode(file); err != nil {
		return nil, fmt.Errorf("--did %s: %w", path, err)
	}
	d, err := candid.ParseFile(string(file), importReader(read, path))
	switch {
	case err != nil:
		return nil, fmt.Errorf("--did %s: %w", path, err)
	case !d.Service:
		return nil, fmt.Errorf("--did %s: the file describes no service: "+
			"it needs one, such as service : { get : () -> (nat) query }", path)
	}
	return d, nil
}

// importReader returns the function that reads the files imported by the .did file at path. They must be in its
// directory or below.
func importReader(read ReadFile, path string) func(string) ([]byte, error) {
	return func(name string) ([]byte, error) {
		if !filepath.IsLocal(name) {
			return nil, errors.New("it must be in the directory of the importing file, or below")
		}
		file, err := read(filepath.Join(filepath.Dir(path), name), fsm.MaxModuleBytes)
		if err != nil {
			return nil, err
		}
		return textfile.Decode(file)
	}
}
