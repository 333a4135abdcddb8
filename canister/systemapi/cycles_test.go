package systemapi

import (
	"encoding/binary"
	"testing"
)

// update is an update in a cluster of rule set 4.
type update struct {
	*Host
	t   *testing.T
	mem []byte
}

func newUpdate(t *testing.T, x Execution) update {
	m := &machine{mem: make([]byte, 65536), fuel: 1e9}
	h := NewHost(m, Limits{Rules: 4, ReplyBytes: 100})
	x.Occasion, x.Env.ClusterRules, x.Fuel = InUpdate, 4, m.fuel
	h.Start(x, nil)
	return update{h, t, m.mem}
}

func (u update) try(name string, args ...uint64) (uint64, error) {
	return u.Dispatch(narrow.index[importName{"ic0", name}], args)
}

func (u update) do(name string, args ...uint64) uint64 {
	u.t.Helper()
	result, err := u.try(name, args...)
	if err != nil {
		u.t.Fatal(err)
	}
	return result
}

// want calls a function that writes an amount to its last argument.
func (u update) want(want Cycles, name string, args ...uint64) {
	u.t.Helper()
	u.do(name, append(args, 1000)...)
	if got := (Cycles{Lo: binary.LittleEndian.Uint64(u.mem[1000:]), Hi: binary.LittleEndian.Uint64(u.mem[1008:])}); got != want {
		u.t.Errorf("%s: %s, want %s", name, got, want)
	}
}

func TestCyclesHave128Bits(t *testing.T) {
	u := newUpdate(t, Execution{Env: Env{Balance: Cycles{Lo: 1<<64 - 1}}, Available: Cycles{Hi: 2, Lo: 1}})
	if _, err := u.try("msg_cycles_available"); err == nil {
		t.Error("65 bits were returned as 64")
	}
	u.want(Cycles{Hi: 1, Lo: 2}, "msg_cycles_accept128", 1, 2)
	u.want(Cycles{Lo: 1<<64 - 1}, "msg_cycles_available128")
	u.want(Cycles{Hi: 2, Lo: 1}, "canister_cycle_balance128")
	if got := u.do("msg_cycles_accept", 4); got != 4 {
		t.Errorf("accepted %d", got)
	}
	u.want(Cycles{Hi: 2, Lo: 5}, "cycles_burn128", 3, 0)
}

// Cycles return to the balance if their call is replaced or refused.
func TestCyclesOfACallUnderConstruction(t *testing.T) {
	u := newUpdate(t, Execution{Env: Env{Balance: Cycles{Lo: 100}, CallsLeft: 1}})
	for _, c := range []struct {
		perform bool
		balance uint64
	}{{false, 70}, {true, 70}, {true, 70}, {false, 40}} {
		u.do("call_new", make([]uint64, 8)...)
		u.do("call_cycles_add", 10)
		u.do("call_cycles_add128", 0, 20)
		if c.perform {
			u.do("call_perform")
		}
		u.want(Cycles{Lo: c.balance}, "canister_liquid_cycle_balance128")
	}
	if _, err := u.try("call_cycles_add", 41); err == nil {
		t.Error("more was attached than the balance")
	}
}

func TestCostOfSigning(t *testing.T) {
	u := newUpdate(t, Execution{})
	copy(u.mem, "key_1")
	for _, c := range []struct {
		name             string
		size, kind, want uint64
	}{{"cost_sign_with_ecdsa", 5, 0, 0}, {"cost_sign_with_ecdsa", 5, 1, 1}, {"cost_sign_with_ecdsa", 4, 0, 2},
		{"cost_sign_with_schnorr", 5, 1, 0}, {"cost_vetkd_derive_key", 5, 0, 2}} {
		u.mem[100] = 1
		if got := u.do(c.name, 0, c.size, c.kind, 100); got != c.want || (u.mem[100] == 0) != (c.want == 0) {
			t.Errorf("%+v: %d, and the amount begins with %d", c, got, u.mem[100])
		}
	}
}

func TestVariablesCanBeListed(t *testing.T) {
	u := newUpdate(t, Execution{Env: Env{Variables: []Variable{{Name: "a"}, {Name: "bcd", Value: "xy"}}}})
	u.do("env_var_name_copy", 1, 0, 0, u.do("env_var_name_size", 1))
	u.do("env_var_value_copy", 0, 3, 3, 1, 1)
	if string(u.mem[:5]) != "bcdy\x00" || u.do("env_var_count") != 2 || u.do("env_var_name_exists", 0, 3) != 1 ||
		u.do("env_var_name_exists", 0, 2) != 0 {
		t.Errorf("memory %q", u.mem[:5])
	}
	if _, err := u.try("env_var_name_size", 2); err == nil {
		t.Error("there is a third variable")
	}
}

// Replicated executions read the root key and the subnet, which derives from it. So both are frozen with rule set 4.
func TestSubnetIsFrozen(t *testing.T) {
	u := newUpdate(t, Execution{})
	size := u.do("subnet_self_size")
	u.do("subnet_self_copy", 0, 0, size)
	if got := PrincipalText(u.mem[:size]); got != "i5ry4-pd7ev-h4tay-xw3sp-4hdys-xcqme-q74rm-atci6-urbmo-4ygty-2qe" || u.do("root_key_size") != 133 {
		t.Errorf("subnet %s", got)
	}
}
