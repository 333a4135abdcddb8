//go:build !linux

package sim

import "errors"

func limitDescriptors() (restore func(), err error) { return nil, errors.New("it needs Linux") }
