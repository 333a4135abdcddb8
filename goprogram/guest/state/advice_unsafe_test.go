//lint:file-ignore U1000 Save and Load use the fields by reflection.

package state

import (
	"strings"
	"testing"
	"unsafe"
)

func TestOldTypesUsePackageNames(t *testing.T) {
	config := own
	config.PackageNames = map[string]string{"example.com/maps/v3": "maps", "example.com/svc/v2": "svc"}
	d := &declarer{loader: new(loader), qualifier: "svc."}
	d.config = &config
	for saved, want := range map[string]string{
		"*lib.Map[string,example.com/svc/v2.Rec]":      "*lib.Map[string,Rec]",
		"*lib.Map[string,example.com/svc/v1.Rec]":      "*lib.Map[string,Rec]",
		"lib.Set[example.com/maps/v3.Key]":             "lib.Set[maps.Key]",
		"lib.Map[net/netip.Addr,map[string]time.Time]": "lib.Map[netip.Addr,map[string]time.Time]",
	} {
		if got := d.source(saved); got != want {
			t.Errorf("%s: got %s, want %s", saved, got, want)
		}
	}
}

func TestNoMigrationIsAdvisedForUnsavedData(t *testing.T) {
	type table struct {
		hash    func(int) int
		buckets unsafe.Pointer
	}
	type state = onlyA[*table]
	old := only(&table{})
	data := saveAfter(t, own, old, func() {
		seed := len(t.Name())
		old.a = &table{hash: func(n int) int { return n + seed }, buckets: unsafe.Pointer(new(int))}
	})

	err := loadInto(own, data, only(&table{}))
	expectMatch(t, err, "unsafe.Pointer, which cannot be saved")
	if err != nil && strings.Contains(err.Error(), "lockstep:migrate") {
		t.Errorf("a migration is advised: %v", err)
	}
}
