//go:build !linux

package filestamp

import "io/fs"

func changeOf(fs.FileInfo) string { return "" }
