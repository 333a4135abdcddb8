//go:build !linux || !(amd64 || arm64)

package sandbox

import (
	"context"
	"fmt"
	"syscall"
)

// CanWatch returns ErrUnavailable.
func CanWatch() error { return ErrUnavailable }

// Run returns ErrUnavailable.
func Run(context.Context, Command) (Result, error) {
	return Result{}, fmt.Errorf("%w (Landlock: %w)", ErrUnavailable, syscall.ENOSYS)
}
