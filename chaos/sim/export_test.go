package sim

// The helpers that seeds_test.go shares. It is outside the package, since it needs one that imports this one.
var (
	SharedPool = testPool
	SeedRange  = seeds
	WantAgreed = agree
	WantStruck = wantStruck
)
