//go:build !linux

package probe

func syncNothing() {}
