package state

import "testing"

func TestDropAppliesToItsPackage(t *testing.T) {
	// The types belong to a package that the program m/app imports.
	imported := own.ownPackage()
	config := Config{Packages: []string{imported, "m/app"}, Build: "old",
		PackageNames: map[string]string{imported: "state", "m/app": "app"}}
	var function onlyA[func() string]
	row := &Row{1}

	for _, c := range []struct {
		name, label string
		old, next   any
	}{
		{name: "removed", label: "fields.b", old: both(1, 2), next: only(0)},
		{name: "retyped", label: "onlyA.a", old: only(1), next: only("")},
		{name: "in an unnamed struct", label: "onlyA.a.B", old: only(struct{ A, B int }{1, 2}),
			next: only(struct{ A int }{})},
		{name: "function", label: "onlyA.a", old: &function, next: new(onlyA[func() string])},
		{name: "hook", label: "rowIndex.MarshalBinary", old: both(&rowIndex{rows: []*Row{row}}, row),
			next: new(fields[*rowIndex, *Row])},
	} {
		t.Run(c.name, func(t *testing.T) {
			function.a = nil
			data := saveAfter(t, config, c.old, func() { function.a = t.Name })

			next := config
			for _, data := range [][]byte{data, unscoped(data)} {
				next.DroppedIn = map[string][]string{imported: {c.label}}
				expectError(t, loadInto(next, data, c.next), "")
				next.DroppedIn = map[string][]string{"m/app": {c.label}}
				expectError(t, loadInto(next, data, c.next), "//lockstep:drop "+imported+"."+c.label)
			}

			next.Source = config.Build
			expectError(t, loadInto(next, unscoped(data), c.next), "")
		})
	}
}
