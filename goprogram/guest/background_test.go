//go:build linux

package guest

import (
	"os"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
)

// here returns the address after its call, as the runtime records it for a go statement.
//
//go:noinline
func here() uintptr {
	var pcs [1]uintptr
	runtime.Callers(2, pcs[:])
	return pcs[0]
}

func addressOf(f any) uintptr { return reflect.ValueOf(f).Pointer() }

func startCleaner() uintptr { return here() }
func startMailer2() uintptr { return here() }

func startGeneric[T any]() uintptr { return here() }

type service struct{}

func (*service) start() uintptr { return here() }

// startNested is not inlined, since its literals would then be named after its caller.
//
//go:noinline
func (*service) startNested() uintptr {
	return func() uintptr {
		return func() uintptr { return here() }()
	}()
}

// Users write these names after //lockstep:drop, so they must not depend on details of the source.
func TestFunctionName(t *testing.T) {
	newReplica(t)
	s := new(service)
	for _, c := range []struct {
		name string
		pc   uintptr
		want string
	}{
		{name: "function", pc: startCleaner() - 1, want: "shop.startCleaner"},
		{name: "name with a digit", pc: startMailer2() - 1, want: "shop.startMailer2"},
		{name: "generic function", pc: startGeneric[int]() - 1, want: "shop.startGeneric"},
		{name: "method", pc: s.start() - 1, want: "shop.service.start"},
		{name: "method value", pc: addressOf(s.start), want: "shop.service.start"},
		{name: "function literals", pc: s.startNested() - 1, want: "shop.service.startNested"},
		{name: "library", pc: addressOf(reflect.DeepEqual), want: "reflect.DeepEqual"},
	} {
		if got := functionName(c.pc); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestLossesOfGoroutinesAndTimers(t *testing.T) {
	const (
		ended     = "shop.startMailer2: a goroutine that shop.startMailer2 has started is still waiting…"
		restarted = "shop.startCleaner: a goroutine that shop.startCleaner has started may hold data…"
		timer     = "shop.startCleaner: an upgrade would lose or repeat the time.AfterFunc timer of shop.startCleaner"
	)
	cleaner, mailer := goroutine{creator: startCleaner()}, goroutine{creator: startMailer2()}
	idleCleaner := goroutine{creator: cleaner.creator, marked: true}
	timers := []uintptr{addressOf(startCleaner)}

	for _, c := range []struct {
		name                      string
		before, after             []goroutine
		timersBefore, timersAfter []uintptr
		moved                     bool // the objects of New are not loaded in place
		want                      []string
	}{
		{name: "nothing"},
		{name: "idle goroutine of New", before: []goroutine{cleaner}, after: []goroutine{idleCleaner}},
		{name: "it has run", before: []goroutine{cleaner}, after: []goroutine{cleaner}, want: []string{restarted}},
		{name: "it has ended", before: []goroutine{cleaner}, want: []string{restarted}},
		{name: "one of two has ended", before: []goroutine{cleaner, cleaner}, after: []goroutine{idleCleaner},
			want: []string{restarted}},
		{name: "its objects move", before: []goroutine{cleaner}, after: []goroutine{idleCleaner}, moved: true,
			want: []string{restarted}},
		{name: "goroutines of a method", after: []goroutine{mailer, mailer}, want: []string{ended}},
		{name: "a method's from the same statement", before: []goroutine{mailer},
			after: []goroutine{mailer, {creator: mailer.creator, marked: true}}, want: []string{ended}},
		{name: "both", before: []goroutine{cleaner}, after: []goroutine{mailer}, want: []string{ended, restarted}},

		{name: "timer of a method", timersAfter: timers, want: []string{timer}},
		{name: "timer of New that has fired", timersBefore: timers, want: []string{timer}},
		{name: "watchdog", timersAfter: []uintptr{addressOf(reportBlocked)}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newReplica(t)
			r.runtime.waiting = slices.Clone(c.before)
			r.runtime.timers = c.timersBefore
			b := markBackground()

			r.runtime.waiting = c.after
			r.runtime.timers = c.timersAfter
			var got []string
			for _, l := range b.losses(!c.moved) {
				got = append(got, l.Name+": "+l.Text)
			}
			if !slices.EqualFunc(got, c.want, matches) {
				t.Errorf("got  %q\nwant %q", got, c.want)
			}
		})
	}
}

func TestChangedEnvironment(t *testing.T) {
	for _, name := range []string{"SHOP_KEPT", "SHOP_CHANGED", "SHOP_REMOVED", "SHOP_RESTORED"} {
		t.Setenv(name, "a=b")
	}
	before := os.Environ()

	t.Setenv("SHOP_CHANGED", "a=c")
	t.Setenv("SHOP_ADDED", "")
	t.Setenv("SHOP_RESTORED", "other")
	t.Setenv("SHOP_RESTORED", "a=b")
	if err := os.Unsetenv("SHOP_REMOVED"); err != nil {
		t.Fatal(err)
	}

	const want = "SHOP_ADDED SHOP_CHANGED SHOP_REMOVED"
	if got := strings.Join(changedEnvironment(before), " "); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
