module github.com/lockstep-raft/lockstep/pagetrie/bench

go 1.27.5

require (
	github.com/benbjohnson/immutable v0.4.3
	github.com/google/btree v1.1.3
	github.com/hashicorp/go-immutable-radix/v2 v2.1.0
	github.com/lockstep-raft/lockstep v0.0.0
	github.com/tidwall/btree v1.8.2
	golang.org/x/sys v0.51.0
)

require (
	github.com/hashicorp/golang-lru/v2 v2.0.0 // indirect
	golang.org/x/exp v0.0.0-20261211212107-2c960c75c82f // indirect
)

replace github.com/lockstep-raft/lockstep => ../..
