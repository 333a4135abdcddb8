package fsm

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/memstore"
)

// canisterSettings are the settings accepted by create_canister and update_settings.
type canisterSettings struct {
	controllers [][]byte
	limits      canister.Limits
	kept        keptSettings
	// controllersGiven reports whether the request's settings included a list of controllers.
	controllersGiven bool
	// memoryGiven is the request's wasm_memory_limit from Rules5 on, or nil.
	memoryGiven *uint64
}

// maxControllers is the Internet Computer's limit on the controllers of a canister.
const maxControllers = 10

// change updates s with the controllers and limits in the optional Candid settings record r. Absent and null fields are
// ignored. A limit of 0 selects the cluster's default. Before Rules4, the unsupported numeric settings, such as
// compute_allocation, must be 0.
func (s *canisterSettings) change(rules Rules, r candid.Raw, cluster canister.Limits) error {
	r, given, err := r.Opt()
	if err != nil || !given {
		return err
	}
	list, err := r.Field("controllers")
	if err == nil {
		err = s.setControllers(list)
	}
	if err != nil {
		return fmt.Errorf("settings: controllers: %w", err)
	}
	for _, l := range []struct {
		name         string
		limit, usual *uint64 // the limit and its default; nil for a setting that must be 0
	}{
		{"wasm_memory_limit", &s.limits.MemoryBytes, &cluster.MemoryBytes}, {"stable_memory_limit", &s.limits.StableBytes, &cluster.StableBytes},
		{"instruction_limit", &s.limits.Fuel, &cluster.Fuel}, {"install_instruction_limit", &s.limits.InstallFuel, &cluster.InstallFuel},
		{"reply_limit", &s.limits.ReplyBytes, &cluster.ReplyBytes}, {"compute_allocation", nil, nil}, {"memory_allocation", nil, nil},
		{"freezing_threshold", nil, nil}, {"reserved_cycles_limit", nil, nil}, {"wasm_memory_threshold", nil, nil},
	} {
		if l.limit == nil && rules >= profileRules {
			continue
		}
		if err := setLimit(r, l.name, l.limit, l.usual); err != nil {
			return fmt.Errorf("settings: %s: %w", l.name, err)
		}
	}
	if rules >= conformingSettingsRules {
		return s.conform(r)
	}
	return nil
}

// conform follows the Internet Computer in two points, after change has read the settings record r: the controllers are
// a set, and wasm_memory_limit may exceed any memory.
func (s *canisterSettings) conform(r candid.Raw) error {
	if s.controllersGiven {
		var distinct [][]byte
		for _, p := range s.controllers {
			if !slices.ContainsFunc(distinct, func(other []byte) bool { return slices.Equal(p, other) }) {
				distinct = append(distinct, p)
			}
		}
		s.controllers = distinct
	}
	limit, given, err := optNumber(r, "wasm_memory_limit")
	if err != nil || !given {
		return err
	}
	if limit > maxMemorySetting {
		return withCode(codeError, fmt.Errorf("settings: wasm_memory_limit: must be at most %d", maxMemorySetting))
	}
	s.memoryGiven, s.limits.MemoryBytes = &limit, min(s.limits.MemoryBytes, maxMemoryBytes)
	return nil
}

// changeUnder updates s from the optional Candid settings record r. It calls change for the controllers and limits. The
// remaining settings, such as log_visibility, depend on the rule set. Rules1 ignores most of them. Rules2 and Rules3
// refuse values other than the defaults. From Rules4 on they are stored in s.kept.
func (s *canisterSettings) changeUnder(rules Rules, r candid.Raw, cluster canister.Limits) error {
	var err error
	switch {
	case rules >= profileRules:
		err = s.kept.change(r)
	case rules >= checkedSettingsRules:
		err = checkUnkept(r)
	}
	if err != nil {
		return fmt.Errorf("settings: %w", err)
	}
	return s.change(rules, r, cluster)
}

// checkUnkept checks the settings that are not stored before Rules4, such as log_visibility. It returns an error unless
// each is absent or has the default value that canister_status reports.
func checkUnkept(r candid.Raw) error {
	r, given, err := r.Opt()
	if err != nil || !given {
		return err
	}
	for _, name := range []string{"log_visibility", "snapshot_visibility", "status_visibility"} {
		value, given, err := optField(r, name)
		if err != nil {
			return err
		}
		if !given {
			continue
		}
		if id, _, err := value.Case(); err != nil || id != candid.Hash("controllers") {
			return fmt.Errorf("%s: must be controllers or null: nothing else is kept", name)
		}
	}
	value, given, err := optField(r, "environment_variables")
	if err != nil {
		return err
	}
	if _, err := value.Vec(0); given && err != nil {
		return errors.New("environment_variables: must be empty or null: canisters have none here")
	}
	for _, name := range []string{"minimum_incoming_canister_call_cycles", "log_memory_limit"} {
		if err := setLimit(r, name, nil, nil); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

func optField(r candid.Raw, name string) (value candid.Raw, given bool, err error) {
	field, err := r.Field(name)
	if err == nil {
		value, given, err = field.Opt()
	}
	if err != nil {
		err = fmt.Errorf("%s: %w", name, err)
	}
	return value, given, err
}

func (s *canisterSettings) setControllers(r candid.Raw) error {
	list, given, err := r.Opt()
	if err != nil || !given {
		return err
	}
	s.controllersGiven = true
	s.controllers, err = principals(list, maxControllers)
	return err
}

// principals decodes a Candid vec of at most limit principals, and returns copies of them.
func principals(list candid.Raw, limit int) (out [][]byte, err error) {
	values, err := list.Vec(limit)
	if err != nil {
		return nil, err
	}
	for _, v := range values {
		p, err := v.Principal()
		if err != nil {
			return nil, err
		}
		out = append(out, slices.Clone(p))
	}
	return out, nil
}

func setLimit(settings candid.Raw, name string, limit, usual *uint64) error {
	field, err := settings.Field(name)
	if err != nil {
		return err
	}
	value, given, err := field.Opt()
	if err != nil || !given {
		return err
	}
	n, err := value.Nat()
	switch {
	case err != nil:
		return err
	case limit == nil && n.Sign() != 0:
		return fmt.Errorf("%v, must be 0 or null: a cluster has no such thing", n)
	case limit == nil:
	case n.Sign() == 0:
		*limit = *usual
	case !n.IsUint64():
		return withCode(codeError, fmt.Errorf("%v is too much", n))
	default:
		*limit = n.Uint64()
		if strings.HasSuffix(name, "memory_limit") {
			*limit -= *limit % memstore.WasmPageSize // memory comes in pages of 64 KiB
		}
	}
	return nil
}
