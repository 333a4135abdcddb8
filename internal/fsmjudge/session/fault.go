package session

import "github.com/lockstep-raft/lockstep/internal/host/sandbox"

// Point is the moment before the Nth change of one sort in an operation, from 1 on. The zero value is the end of the
// operation. A point has no file name, since that may be random.
type Point struct {
	Verb sandbox.Verb
	Nth  int
}
