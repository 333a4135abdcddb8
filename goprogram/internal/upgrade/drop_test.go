package upgrade

import (
	"reflect"
	"slices"
	"testing"
)

func TestDropMeansItsOwnPackageFirst(t *testing.T) {
	d, diagnostics := resolveServices(t, services{
		app: "type T struct{}\ntype Row = users.Row\ntype Store interface{}\n" +
			"//lockstep:drop T.own Row.aliased Store.any m/users.T.qualified app.variable",
		users:  "type Row struct{}\n//lockstep:drop T.theirs",
		schema: "//lockstep:drop T.anywhere",
	})
	if diagnostics != "" {
		t.Error(diagnostics)
	}

	scoped := map[string][]string{"m": {"T.own"}, "m/users": {"T.theirs", "Row.aliased", "T.qualified"}}
	if !reflect.DeepEqual(d.droppedIn, scoped) {
		t.Errorf("got %q, want %q", d.droppedIn, scoped)
	}
	if want := []string{"T.anywhere", "Store.any", "m/users.T.qualified", "app.variable"}; !slices.Equal(d.dropped, want) {
		t.Errorf("got %q, want %q", d.dropped, want)
	}
}

// Retention lists the lines that make every upgrade risky.
func TestDropOfValuesIsNotRetained(t *testing.T) {
	d, _ := resolveServices(t, services{app: "type T struct{}\n//lockstep:drop T.gone T.emptied.values@1"})
	if !slices.Equal(d.dropLines, []string{"T.gone"}) || len(d.droppedIn["m"]) != 2 {
		t.Errorf("got the lines %q and the names %q", d.dropLines, d.droppedIn)
	}
}
