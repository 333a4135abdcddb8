module example.com/app

go 1.24

require go.etcd.io/bbolt v1.0.0

replace go.etcd.io/bbolt => ../bolt

// The defaults of an old go line.
godebug (
	randautoseed=0
	randseednop=0
)
