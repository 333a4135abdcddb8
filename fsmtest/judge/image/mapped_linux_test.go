package image

import (
	"slices"
	"syscall"
	"testing"
)

func TestMappedMemoryIsNotRead(t *testing.T) {
	mapped, err := syscall.Mmap(-1, 0, 4<<20, syscall.PROT_READ, syscall.MAP_SHARED|syscall.MAP_ANON)
	if err != nil {
		t.Fatal(err)
	}
	shelf := &struct {
		data  []byte
		first *byte
	}{mapped, &mapped[0]}

	before, survey := ownRule().Read(shelf)
	if err := syscall.Munmap(mapped); err != nil {
		t.Fatal(err)
	}
	after, _ := ownRule().Read(shelf)
	if before.Sum != after.Sum || !slices.Equal(survey.Skipped, []string{"mapped memory"}) {
		t.Errorf("got %v, then %v, and skipped %q", before, after, survey.Skipped)
	}
}
