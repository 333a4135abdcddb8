package opensourcefsms

import "testing"

// Words of fsmtest's reports.
const (
	lost      = "after Restore, the machine differs"
	merged    = "Restore leaves something of what the machine held before"
	moving    = "a snapshot is not of one moment"
	swallowed = "Persist returned nil"
)

// programs are rows of fsmtest/FINDINGS.md; go test -v -run TestPrograms/dapr prints the report of one. Their tests
// leave out NATS Streaming's messages and Consul's chunked commands.
var programs = []program{
	{
		name: "dapr", module: "github.com/dapr/dapr@v1.14.0", folder: "pkg/placement/raft",
		findings: []finding{{swallowed}},
	},
	{
		name: "nats-streaming", module: "github.com/nats-io/nats-streaming-server@v0.25.6", folder: "server",
		findings: []finding{{moving, "server.clients"}},
	},
	{
		name: "op-conductor", module: "github.com/ethereum-optimism/optimism@v1.19.6", folder: "op-conductor/consensus",
		files:    []string{"raft_fsm.go"},
		findings: []finding{{"Persist failed: panic", "raft_fsm.go"}},
	},
	{
		name: "raftchunking", module: "github.com/hashicorp/go-raftchunking@v0.7.1",
		findings: []finding{{lost, "ChunkingSuccess"}, {"keeps Log.Data"}},
	},
	{
		name: "seaweedfs", module: "github.com/seaweedfs/seaweedfs@v0.0.0-20261109003541-7506e5f91cd6", folder: "weed/server",
		files:    []string{"raft_server.go", "raft_common.go", "raft_hashicorp.go"},
		pinned:   []string{"github.com/hashicorp/raft@v1.7.3", "github.com/hashicorp/raft-boltdb/v2@v2.3.1", "github.com/hashicorp/go-metrics@v0.5.4"},
		findings: []finding{{lost, "lastPersistedMaxVolumeId"}, {merged, "maxVolumeId"}},
	},
	{
		name: "weaviate-1.29", module: "github.com/weaviate/weaviate@v1.29.0", folder: "cluster",
		findings: []finding{{lost, `["role`}},
	},
	{
		name: "weaviate-1.35", module: "github.com/weaviate/weaviate@v1.35.2", folder: "cluster",
		findings: []finding{{lost, "lastAppliedIndex"}, {merged, "distributedTasksManager"}, {moving, "distributedTasksManager"}},
	},
}

// TestConsul needs no copy: Consul exports its machine, and the module ../consul imports it.
func TestConsul(t *testing.T) {
	t.Run("1.8.0", func(t *testing.T) {
		expect(t, "../consul", []finding{{lost, "RaftIndex"}}, "-modfile=v1.8.0.mod", "-run=TestFSM")
	})
	t.Run("1.8.3", func(t *testing.T) { expect(t, "../consul", nil) })
}
