package fsm

import (
	"fmt"

	"github.com/lockstep-raft/lockstep/canister/systemapi"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// Cycles is an amount of cycles.
type Cycles = systemapi.Cycles

// cycleSupply counts the cycles that have entered and left the cluster, modulo 2^128.
type cycleSupply struct {
	_ struct{} `cbor:",toarray"`

	Minted, Burned Cycles
}

func (c *cycleSupply) hash() pagetrie.Hash {
	if *c == (cycleSupply{}) {
		return pagetrie.Hash{}
	}
	return hashValue("lockstep/cycle-supply/1", c)
}

func (c *cycleSupply) stored() any               { return c }
func (c *cycleSupply) load(encoded []byte) error { return decMode.Unmarshal(encoded, c) }
func (c *cycleSupply) summary() string {
	return fmt.Sprintf("%s minted, %s burned", c.Minted, c.Burned)
}
