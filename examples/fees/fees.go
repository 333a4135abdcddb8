// Package fees splits a pool of fees among workers. It has a bug that no test of a single instance shows: the remainder
// goes to whichever worker a map yields first, so replicas behind most Rafts would pay different workers.
package fees

// Pool holds the fees that are not yet paid, and the workers' balances.
type Pool struct {
	unpaid   int
	balances map[string]int
}

// New returns a pool without workers.
func New() *Pool { return &Pool{balances: map[string]int{}} }

// Join adds a worker.
func (p *Pool) Join(worker string) { p.balances[worker] += 0 }

// Collect adds a fee to the pool.
func (p *Pool) Collect(fee uint16) { p.unpaid += int(fee) }

// Distribute pays out the whole pool. The first workers get what rounding leaves.
func (p *Pool) Distribute() {
	left := len(p.balances)
	for worker := range p.balances {
		share := (p.unpaid + left - 1) / left
		p.balances[worker] += share
		p.unpaid -= share
		left--
	}
}
