//go:build !unix

package datadir

import (
	"errors"
	"os"
)

func lockFolder(*os.File) error {
	return errors.New("this system locks no files, as a data folder needs: " +
		"start the replica on another ground (StartOn)")
}
