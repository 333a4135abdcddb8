//go:build !linux

package node

func diskSpace(string) (free, size float64, known bool) { return 0, 0, false }
