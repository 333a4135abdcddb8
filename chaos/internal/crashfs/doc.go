// Package crashfs is the checkpoint file system of a simulated replica. It tracks unsynced changes so that a simulated
// power loss can drop or tear them, and it can corrupt checkpoints. It starts no goroutines.
package crashfs
