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

//lockstep:every 10s // want every must stand directly above a method

//lockstep:every // want every PERIOD, with a duration of at least 1s
func (*T) NoPeriod() {}

//lockstep:every 10 // want every PERIOD
func (*T) NoUnit() {}

//lockstep:every 999ms // want every PERIOD
func (*T) TooOften() {}

//lockstep:every 1m 30s // want every PERIOD
func (*T) TwoPeriods() {}

//lockstep:every 1s
//lockstep:every 2s // want Twice has a second //lockstep:every
func (*T) Twice() {}

//lockstep:every 1s // want needs an update, and PeriodicQuery is a query
//lockstep:query
func (*T) PeriodicQuery() {}

//lockstep:every 1s // want needs an update, and InvariantPeriodic is a property
func (*T) InvariantPeriodic() bool { return true }

//lockstep:every 1s // want passes no arguments, so Sweep may take only a context.Context
func (*T) Sweep(...int) {}

//lockstep:every 1s // want needs an exported method of .*T that is not ignored or left out, unlike Ignored
//lockstep:ignore
func (*T) Ignored() {}

//lockstep:every 1s // want unlike sweep
func (*T) sweep() {}

//lockstep:every 1s // want unlike Other
func (Hooked) Other() {}

//lockstep:every 1s // want unlike Events
func (*T) Events() chan int { return nil } // want cannot carry chan int

// Lockstep: queries of this type are prose, and so is this line.
