package knobs

import (
	"cmp"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/raftguard"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// knob is one threshold that a plan can set.
type knob struct {
	name string
	// least and most bound its number in a plan. Generate chooses from values.
	least, most int
	values      []int
	// set writes the number into a configuration of the knob's type, and ignores other types.
	set func(config any, n int)
	// simOnly is set if a real replica's operator would notice the knob. Real replicas ignore it.
	simOnly bool
	// builtinOnly is set if the knob makes the report of a divergence less exact, or large programs slow. Runs of a
	// user's program omit it.
	builtinOnly bool
	// trackers, if not nil, lists the only trackers that the knob affects.
	trackers []string
	// stream, if not 0, selects a source of random numbers for the knob, so that it does not affect the rest of a plan.
	stream uint64
}

// table lists the knobs. Each comment says what the knob sets, its default, and the paths that it lets a short run
// reach.
var table = []knob{
	// The size of one AppendEntries; 8 MiB.
	// Shortened messages, evictions.
	{name: "append-bytes", least: 1, most: 8 << 20, values: []int{1, 400, 2000},
		set: of(func(c *raftguard.Config, n int) { c.AppendBytes = n })},
	// The size of the log that triggers a checkpoint; 32 MiB or the state's size.
	// Checkpoints and compaction by size.
	{name: "log-bytes", least: 1, most: 1 << 30, values: []int{8 << 10, 32 << 10},
		set: of(func(c *node.Config, n int) { c.LogBytes, c.CheckpointByBytes = uint64(n), true })},
	// The number of overlays that triggers a merge; 56.
	// Partial merges.
	{name: "overlays", least: 2, most: snapshot.MaxOverlays, values: []int{2, 3, 4},
		set: of(func(c *snapshot.Config, n int) { c.MergeOverlays = n })},
	// The relative size of the overlays that triggers a full merge; 45.
	// Frequent full merges, or many layers.
	{name: "merge-percent", least: 1, most: 100_000, values: []int{5, 1000, 1000, 1000},
		set: of(func(c *snapshot.Config, n int) { c.MergePercent = n })},
	// Page files that are synced together; 128.
	// Syncs in the background, compacted transfers.
	{name: "file-batch", least: 1, most: 128, values: []int{1, 2},
		set: of(func(c *snapshot.Config, n int) { c.BatchFiles = n })},
	// Older states that are kept; 16, or 64 in a simulation.
	// Pages that are freed and reused at once.
	{name: "states", least: 0, most: 64, values: []int{0, 0, 2}, builtinOnly: true,
		set: of(func(c *fsm.Config, n int) { c.StatesKept = cmp.Or(n, none) })},
	// Roots that are kept; 4096.
	// A ring that wraps around.
	{name: "roots", least: 1, most: 1 << 16, values: []int{16, 50}, simOnly: true,
		set: of(func(c *fsm.Config, n int) { c.RootsKept = n })},
	// Pages that are processed together; 64 to 2048.
	// Split and parallel commits, merges by union, the image of the tracker cow.
	{name: "page-batch", least: 1, most: 1024, values: []int{2, 3, 8},
		set: of(func(c *fsm.Config, n int) { c.Store.BatchPages = n })},
	// File mappings of a memory; 2048.
	// Restores that copy instead.
	{name: "extents", least: 1, most: 2048, values: []int{1, 2},
		set: of(func(c *fsm.Config, n int) { c.Store.Extents = n })},
	// Empty slabs that stay resident; 256.
	// Slabs that are returned to the kernel and reused.
	{name: "spare-slabs", least: 0, most: 256, values: []int{0, 0, 1},
		set: of(func(c *fsm.Config, n int) { c.Store.SpareSlabs = cmp.Or(n, none) })},
	// The bytes of the smallest memory that the tracker adaptive copies; 1 MiB.
	// Copy-in for small memories.
	{name: "copy-in-least", least: 1, most: 1 << 30, values: []int{1},
		set: of(func(c *fsm.Config, n int) { c.Store.CopyIn.LeastBytes = uint64(n) })},
	// The bytes that it copies of each memory; 512 MiB.
	// An exhausted budget.
	{name: "copy-in-most", least: 1, most: 1 << 30, values: []int{32 << 10, 512 << 10},
		set: of(func(c *fsm.Config, n int) { c.Store.CopyIn.MemoryBytes = uint64(n) })},
	// The pages that trackers treat as 2 MiB; off.
	// Prefaulting, sampled faults, hot pages and dense chunks in small memories, also in a simulation.
	{name: "tracker-pages", least: 4, most: 512, values: []int{4, 8, 32}, builtinOnly: true,
		trackers: []string{"adaptive", "protect"}, stream: 0x747261636b6572,
		set: of(func(c *fsm.Config, n int) { c.Store.TrackerPages = n })},
	// The quiet milliseconds before the state is mapped; 6000. It implies --map-state on.
	// States that are mapped from their checkpoints between rounds.
	{name: "map-quiet", least: 3, most: 60_000, values: []int{30, 90, 300}, stream: 0x6d6170,
		set: of(func(c *node.Config, n int) { c.MapState, c.MapQuiet = "on", time.Duration(n)*time.Millisecond })},
	// The bytes above which a memory causes a mapping; 128 MiB, or 0 with map-quiet.
	// Mappings that begin when a memory grows, and end when it is deleted.
	{name: "map-bytes", least: 1, most: 1 << 30, values: []int{64 << 10, 256 << 10}, builtinOnly: true, stream: 0x6d6171,
		set: of(func(c *node.Config, n int) { c.MapBytes = uint64(n) })},
}

// none stands for zero in a field whose zero value selects the default.
const none = -1

// of adapts the setter of a field in a configuration of type C to knob.set.
func of[C any](set func(*C, int)) func(any, int) {
	return func(config any, n int) {
		if c, ok := config.(*C); ok {
			set(c, n)
		}
	}
}

// appliesTo reports whether replicas of the layer use the knob.
func (k *knob) appliesTo(layer plan.Layer) bool { return !k.simOnly || layer == plan.Sim }
