//go:build !linux || !(amd64 || arm64)

package sandbox

import (
	"context"
	"fmt"
	"syscall"
)

// Run returns ErrUnavailable.
func Run(context.Context, Command) (Result, error) {
	return Result{}, fmt.Errorf("%w (Landlock: %w)", ErrUnavailable, syscall.ENOSYS)
}
