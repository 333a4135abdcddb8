package fsm

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/text/frozen"
)

// units lists the suffixes of byte sizes.
var units = map[string]uint64{
	"KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30, "TiB": 1 << 40, "kB": 1e3, "MB": 1e6, "GB": 1e9, "TB": 1e12,
}

// ExpandUnits rewrites changes such as MemoryBytes=1GiB with plain numbers, as a KindLimits message needs them. It
// leaves invalid changes as they are.
func ExpandUnits(changes string) string {
	var fields []string
	for _, field := range frozen.Fields(changes) {
		if _, isUnit := units[field]; isUnit && len(fields) > 0 { // join a unit to its number, as in "1 GiB"
			fields[len(fields)-1] += field
			continue
		}
		fields = append(fields, field)
	}
	for i, change := range fields {
		name, text, _ := strings.Cut(change, "=")
		number := strings.TrimRight(text, "kKMGTiB")
		unit := units[text[len(number):]]
		n, err := strconv.ParseUint(number, 10, 64)
		if unit > 0 && err == nil && strings.HasSuffix(name, "Bytes") && n <= math.MaxUint64/unit {
			fields[i] = fmt.Sprintf("%s=%d", name, n*unit)
		}
	}
	return strings.Join(fields, " ")
}

// CheckCanisterLimits validates changes such as "Fuel=5000" by applying them to the default limits of a new canister.
func CheckCanisterLimits(changes string) error {
	l := NewestLimits().Canister
	if err := assign(canisterLimits(&l), changes); err != nil {
		return err
	}
	return l.Validate()
}
