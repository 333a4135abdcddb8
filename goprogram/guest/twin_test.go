//go:build linux

package guest

import (
	"fmt"
	"reflect"
	"testing"
	"time"
)

func TestScheduleFiresTimersFirst(t *testing.T) {
	for _, timersFirst := range []bool{false, true} {
		r := newReplica(t)
		var job slowJob
		r.install(method(job.done.Load, "bool"))
		Schedule = func() (bool, bool) { return timersFirst, false }

		got := r.send("", func() {
			time.AfterFunc(0, job.run)
			Update(0)
		})
		r.expect(got, fmt.Sprintf("(%t)", timersFirst))
	}
}

func TestScheduleLeavesGoroutinesForLater(t *testing.T) {
	r := newReplica(t)
	var job slowJob
	r.install(method(func() { go job.run() }, ""))
	Schedule = func() (bool, bool) { return false, true }

	r.expect(r.update(0, ""), "()")
	if job.done.Load() {
		t.Error("the update has waited for its goroutine")
	}
}

func TestKeepReply(t *testing.T) {
	for _, c := range []struct {
		name   string
		method Method
		want   string
	}{
		{name: "results", method: method(func() (int, bool) { return 1, true }, "int64, bool"), want: "[1 true]"},
		{name: "nil error", method: method(func() (int, error) { return 1, nil }, orError("int64")), want: "[1]"},
		{name: "error", method: method(func() (int, error) { return 1, errSoldOut }, orError("int64")), want: "[]"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newReplica(t)
			useJSON()
			r.install(c.method)

			for _, arg := range []string{"()", "[]"} {
				kept := "no call with the state"
				KeepReply = func(state any, results []reflect.Value) {
					var values []any
					for _, v := range results {
						values = append(values, v.Interface())
					}
					if state == anchor.state {
						kept = fmt.Sprint(values)
					}
				}
				r.update(0, arg)
				r.expect(kept, c.want)
			}
		})
	}
}

func TestServeHidden(t *testing.T) {
	r := newReplica(t)
	r.expect(r.send(`("ann")`, ledgerProgram.Init), "")
	serve := func(handle func(state any, arg []byte) ([]byte, error)) string {
		return r.send("to ", func() { ServeHidden(handle) })
	}

	var job slowJob
	r.expect(serve(func(state any, arg []byte) ([]byte, error) {
		go job.run()
		return append(arg, state.(*ledger).owner...), nil
	}), "bytes: to ann")
	if !job.done.Load() {
		t.Error("the goroutine is left for a later message")
	}

	r.expect(serve(func(any, []byte) ([]byte, error) { return nil, errSoldOut }), "reject: sold out")
	r.expect(serve(func(any, []byte) ([]byte, error) { panic("broken") }), "trap: panic: broken")
}
