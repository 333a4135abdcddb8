module example.com/states

go 1.24

require (
	github.com/google/btree v1.1.3
	github.com/hashicorp/go-memdb v1.3.5
	github.com/jellydator/ttlcache/v3 v3.4.0
	github.com/tidwall/btree v1.8.1
)

require (
	github.com/hashicorp/go-immutable-radix v1.3.1 // indirect
	github.com/hashicorp/golang-lru v0.5.4 // indirect
	golang.org/x/sync v0.15.0 // indirect
)
