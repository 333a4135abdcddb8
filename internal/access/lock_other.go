//go:build !unix

package access

import (
	"errors"
	"os"
)

func awaitLock(*os.File) error { return errors.ErrUnsupported }
