package fsm

import "github.com/lockstep-raft/lockstep/internal/dev/testcache"

// sharedCache holds compiled modules for all tests.
var sharedCache = testcache.Modules()

var memoryMethods = []string{"sequential", "backward", "random", "sparse", "clustered", "rewrite", "straddle", "fill", "copy", "grow", "read"}
