// Package fsutil locks files, copies them, makes them private, and replaces them atomically. It wraps gofrs/flock and
// google/renameio, and adds the directory sync that makes a rename durable. A TempDir is cleaned up even if its process
// is killed.
//
// Locks are advisory flock(2) locks, so they also conflict with the locks of earlier Lockstep releases. The kernel
// releases a lock when its process exits. Checkpoints do not use this package: they are written through snapshot.FS,
// so that a simulation can inject faults.
package fsutil
