module github.com/lockstep-raft/lockstep/internal/fuzzer/twin/testdata/machine

go 1.24
