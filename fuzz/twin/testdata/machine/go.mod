module github.com/lockstep-raft/lockstep/fuzz/twin/testdata/machine

go 1.24
