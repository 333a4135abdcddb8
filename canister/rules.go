package canister

// Rules numbers the rule set that a canister runs under. Package fsm says what each rule set changes. The zero value
// stands for 1.
type Rules uint64

// Moving bytes costs the same under rules 2 in the guest and in the host: a unit of fuel for 4 bytes, as with the
// cheapest loop of ordinary instructions, which loads and stores 16 bytes in 4. Under other rules one unit moves 25
// bytes in the canister and 16 in host functions.
const copyingRules Rules = 2

const (
	bulkUnits  = 32 // for 128 bytes
	copyWeight = 4  // for 16 bytes

	// writtenPageCost is 900 units: a page of stable memory that an execution changes is copied, compared and hashed.
	writtenPageCost = 900 * 16
)

// bulkUnits is program.Config.BulkUnits, copyWeight systemapi.Limits.CopyWeight.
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

// writtenPageCost is systemapi.Limits.WrittenPageCost.
func (r Rules) writtenPageCost() uint64 {
	if r != copyingRules {
		return 0
	}
	return writtenPageCost
}

// Prepare is like the function Prepare, using c.Limits and c.Rules. It ignores the other fields.
func (c Config) Prepare(wasm []byte) (*Program, error) { return prepare(wasm, c) }
