package state

import "testing"

func byParity(a, b int) bool { return a%2 < b%2 }

// naming returns a configuration with one named function.
func naming(c Config, name, hash string, function any) Config {
	c.NamedFunctions = []NamedFunction{{Name: name, Hash: hash, Value: function}}
	return c
}

func TestFunctionIsSavedByName(t *testing.T) {
	type state = onlyA[[]*sortedSet]
	old := new(state)
	data := saveAfter(t, naming(own, "less", "1", ascending), old, func() { old.a = []*sortedSet{{less: ascending}} })

	accept := nesting(func(s *sortedSet, old *struct{ less func(a, b int) bool }) error { s.less = old.less; return nil })
	for _, c := range []struct {
		name, err string
		config    Config
	}{
		{name: "same", config: naming(own, "less", "1", byParity)},
		{name: "edited", config: naming(own, "less", "2", byParity), err: "the function less, which may behave differently"},
		{name: "edited, and copied by a migration", config: naming(accept, "less", "2", byParity)},
		{name: "gone", config: naming(own, "other", "1", byParity), err: "write var _ = less"},
		{name: "gone, and copied", config: accept, err: "the migration has left a func(int, int) bool"},
		{name: "retyped", config: naming(own, "less", "1", func() {}), err: "has another type"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := new(state)
			if expectError(t, loadInto(c.config, data, s), c.err); c.err == "" && !s.a[0].less(2, 1) {
				t.Error("the set lacks the new version's function")
			}
		})
	}

	// A module that knows no names reads only the obstacle.
	l := newLoader(data, maxMemory)
	l.readPrelude()
	if saved := l.ties.presets[0]; l.version != plainVersion || saved.obstacle == "" || saved.code != "less\x001" {
		t.Errorf("version %d has the preset %+v", l.version, saved)
	}
}

func TestFunctionOutlivesItsUseInNew(t *testing.T) {
	config := naming(own, "less", "1", ascending)
	old := both(&sortedSet{less: ascending}, []*sortedSet(nil))
	data := saveAfter(t, config, old, func() { old.b = append(old.b, &sortedSet{less: ascending}) })

	s := both((*sortedSet)(nil), []*sortedSet(nil))
	if expectError(t, loadInto(config, data, s), ""); !t.Failed() && !s.b[0].less(1, 2) {
		t.Error("the set has another function")
	}
}
