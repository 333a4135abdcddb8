package packagebench

import (
	"context"
	_ "embed"
	"errors"
	"os"
	"path/filepath"

	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
)

//go:embed store/store.go
var source []byte

// Build copies package store into the new directory dir, and builds its module as `cluster build` does.
func Build(ctx context.Context, dir string) ([]byte, error) {
	err := errors.Join(
		os.Mkdir(dir, 0o755),
		os.WriteFile(filepath.Join(dir, "go.mod"), []byte("module example.com/store\n\ngo 1.26\n"), 0o644),
		os.WriteFile(filepath.Join(dir, "store.go"), source, 0o644),
	)
	if err != nil {
		return nil, err
	}

	m, err := gobuild.Build(ctx, dir, gobuild.Options{})
	if err != nil {
		return nil, err
	}
	return m.Wasm, nil
}
