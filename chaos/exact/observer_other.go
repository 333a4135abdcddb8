//go:build !linux || !amd64

package exact

// Call is a system call that an Observer is shown. There is none on this system.
type Call struct{}
