package canister

// Rules is the number of a rule set: a version of the execution rules, such as fuel costs, that all replicas must
// share. Package fsm says what each rule set changes. The zero value stands for 1.
type Rules uint64

// copyingRules is the only rule set under which copying memory costs one unit of fuel per 4 bytes, both in Wasm code
// and in host functions. That matches the cheapest copy loop, which moves 16 bytes in 4 instructions. Under other rule
// sets, one unit copies 25 bytes in Wasm code and 16 in host functions.
const copyingRules Rules = 2

// alignedRules is the first rule set under which composite queries handle traps and count fuel as on the Internet
// Computer.
const alignedRules Rules = 5

// largeUpgradeRules is the first rule set under which an upgrade may write maxUpgradeWrites pages of stable memory. The
// cluster's rule set decides: the canister's own changes only by an upgrade.
const largeUpgradeRules Rules = 8

const (
	bulkUnits  = 32 // fuel per 128 bytes of a bulk memory instruction
	copyWeight = 4  // fuel per 16 bytes that a host function copies

	// writtenPageCost is the charge for each page of stable memory that an execution writes, which must be copied,
	// compared and hashed. It is 900 units of fuel, expressed in bytes at 16 bytes per unit.
	writtenPageCost = 900 * 16
)

// bulkUnits and copyWeight return the values for program.Config.BulkUnits and systemapi.Limits.CopyWeight.
func (r Rules) bulkUnits() uint32 {
	if r != copyingRules {
		return 0
	}
	return bulkUnits
}

func (r Rules) copyWeight() uint64 {
	if r != copyingRules {
		return 0
	}
	return copyWeight
}

// writtenPageCost returns the value for systemapi.Limits.WrittenPageCost.
func (r Rules) writtenPageCost() uint64 {
	if r != copyingRules {
		return 0
	}
	return writtenPageCost
}

// Prepare is like the function Prepare, using c.Limits and c.Rules. It ignores the other fields.
func (c Config) Prepare(wasm []byte) (*Program, error) { return prepare(wasm, c) }
