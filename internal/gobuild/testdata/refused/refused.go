package refused

import "sync"

type T struct{}

func New(func()) *T { return nil } // want New: a message cannot carry func\(\).*...Option

type private struct{ n int }

type Hooked struct{ Done func() }

func (*T) Lock(sync.Locker)    {}                // want Lock is left out.*: a message cannot carry sync.Locker.*lockstep:ignore
func (*T) Chan() chan int      { return nil }    // want cannot carry chan int
func (*T) Complex(complex64)   {}                // want cannot carry complex64
func (*T) Private([]private)   {}                // want cannot carry private, which has no exported field
func (*T) Library(*sync.Mutex) {}                // want cannot carry sync.Mutex
func (*T) Fields(Hooked)       {}                // want cannot carry func
func (*T) First() (error, int) { return nil, 0 } // want cannot carry error

func (*T) GetID() {}
func (*T) GetId() {} // want GetID and GetId would both be called get_id

func (*T) InvariantArgument(int) error { return nil } // want must take no arguments
func (*T) AtRestResult() int           { return 0 }   // want return an error or a bool

//lockstep:query
func (*T) small() {} // want the query small must be exported

//lockstep:qeury // want unknown directive

//lockstep:accept clock // want CHECK: SUBJECT

//lockstep:accept clock: until // want has no effect here

//lockstep:query // want directly above a method

func (*T) Apart() {}

// lockstep: query // want remove the space after the colon
func (*T) Spaced() {}

// Lockstep: queries of this type are prose, and so is this line.
