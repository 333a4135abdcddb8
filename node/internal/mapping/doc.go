// Package mapping decides when a replica maps its state from a checkpoint, which frees two of its three copies.
//
//	fsm.Footprint ──▶ policy ──▶ an optional checkpoint, if the newest is too old ──▶ fsm.Machine.MapCheckpoint
//
// A mapping builds a second state beside the running one, and copies the pages that its files lack. So it must cost
// less than it saves:
//
//   - A large memory triggers it, but it maps all memories, since any other would be copied.
//   - It waits until the checkpoint lacks few pages. The release of replaced files waits for that too, unless the disk
//     needs their space or the state should no longer be mapped.
//   - Its checkpoint is optional (snapshot.State.Optional): it replaces no regular one, cuts no log, and leaves the
//     disk room for the next merge.
//
// The package has no goroutines. The replica's checkpointer calls Mapper.Poll, so no checkpoint is written meanwhile.
package mapping
