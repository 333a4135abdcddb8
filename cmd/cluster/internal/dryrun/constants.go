package dryrun

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
)

// constant is an integer by its name, such as Shipped or Read|Write. It means the same to two versions that number it
// differently.
type constant string

// enum has the names of a type's constants by their values. A constant that counts by its number may have "".
type enum map[uint64]string

// sharedEnums returns those constants of own whose names other has too. The others may have been renamed, so their
// numbers count.
func sharedEnums(own, other hints.Enums) map[string]enum {
	isShared := map[string]bool{}
	for key := range other {
		for _, name := range other.Listed(key) {
			isShared[name] = true
		}
	}

	shared := map[string]enum{}
	for key := range own {
		shared[key] = enum{}
		for value, name := range own.Listed(key) {
			if isShared[name] {
				shared[key][value] = name
			} else if other[key][strconv.FormatUint(value, 10)] != "" { // neither version reads it as a set of flags
				shared[key][value] = ""
			}
		}
	}
	return shared
}

// name returns an integer as a constant or a set of flags, or else as it is.
func (e enum) name(v any) any {
	number, _ := v.(json.Number)
	n, err := strconv.ParseUint(string(number), 10, 64)
	switch name, isDeclared := e[n]; {
	case err == nil && name != "":
		return constant(name)
	case err != nil || n == 0 || isDeclared:
		return v
	}

	var flags []string
	for ; n != 0; n &= n - 1 {
		flags = append(flags, e[n&-n])
	}
	if slices.Contains(flags, "") {
		return v
	}
	slices.Sort(flags)
	return constant(strings.Join(flags, "|"))
}

// number is the inverse of name.
func (e enum) number(v any) any {
	c, isConstant := v.(constant)
	if !isConstant {
		return v
	}

	var n uint64
	missing := strings.Split(string(c), "|")
	for value, name := range e {
		if i := slices.Index(missing, name); i >= 0 {
			n |= value
			missing = slices.Delete(missing, i, i+1)
		}
	}
	if len(missing) > 0 {
		return v
	}
	return json.Number(strconv.FormatUint(n, 10))
}

// toName and toNumber are integerFuncs for the types of v's interface.
func (v *version) toName(n any, t *candid.Type) any   { return v.shared[v.hints.Of(t).Enum].name(n) }
func (v *version) toNumber(c any, t *candid.Type) any { return v.shared[v.hints.Of(t).Enum].number(c) }
