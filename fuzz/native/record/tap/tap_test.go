package tap

import (
	"reflect"
	"testing"

	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
)

func TestPromotedMethodsBelongToTheirState(t *testing.T) {
	type index struct{ _ int }
	type queue struct{ _ int }
	type state struct {
		_ int
		index
		*queue
		*state
	}
	a, b := &state{queue: new(queue)}, &state{queue: new(queue)}
	a.state = a
	of := func(receiver any) int { return instanceOf(reflect.ValueOf(receiver)) }

	first, second := of(a), of(b)
	got := []int{of(&a.index), of(b.queue), of(a.queue), of(a.index)}
	if want := []int{first, second, first, first}; first == second || !reflect.DeepEqual(got, want) {
		t.Errorf("the receivers belong to %v, want %v", got, want)
	}
}

func TestCallsAfterALongLoopAreKept(t *testing.T) {
	clear(quotaUsed)
	kept := 0
	for range 1000 {
		if hasRoom(&wire.Call{Method: "put"}) {
			kept++
		}
	}
	if kept != maxStateCalls+spareCalls || !hasRoom(&wire.Call{Method: "evict"}) {
		t.Errorf("%d calls of the loop were kept, and perhaps none after it", kept)
	}
}
