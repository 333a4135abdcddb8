// Package raftfiles writes the folder of a hashicorp/raft node for a test. It uses the real stores, and no Raft, so the
// test chooses each entry and snapshot.
package raftfiles
