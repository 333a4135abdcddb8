//go:build !reversed

package sorted

const direction = 1
