// Command races is a catalogue of races that make no system call. `races NAME` fails in a rare order, and `races correct` never does.
package main

import (
	"fmt"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

var programs = map[string]func(){
	"lost-update": lostUpdate, "check-then-act": checkThenAct, "close-send": closeSend, "late-add": lateAdd, "load-store": loadStore,
	"one-line": oneLine, "lock-order": lockOrder, "warm": warm, "correct": correct, "pipeline": pipeline, "setgid": setgid,
}

func main() {
	time.AfterFunc(time.Hour, func() { expect(false, "deadlock") })
	programs[os.Args[1]]()
}

func expect(ok bool, otherwise string) {
	if !ok {
		fmt.Println(otherwise, time.Now())
		os.Exit(1)
	}
}

func together(jobs ...func()) {
	var all sync.WaitGroup
	for _, job := range jobs {
		all.Go(job)
	}
	all.Wait()
}

type account struct {
	sync.Mutex
	balance int
}

func (a *account) get() int {
	a.Lock()
	defer a.Unlock()
	return a.balance
}

func (a *account) add(n int) {
	a.Lock()
	defer a.Unlock()
	a.balance += n
}

func (a *account) deposit() {
	a.Lock()
	before := a.balance
	a.Unlock() // the gap
	a.Lock()   // the gap
	a.balance = before + 1
	a.Unlock()
}

func lostUpdate() {
	var a account
	together(a.deposit, a.deposit)
	expect(a.balance == 2, "an update is lost")
}

// warm has its race in code that has often run before.
func warm() {
	var a account
	for range 100 {
		a.deposit()
	}
	for range 100 {
		time.Sleep(time.Millisecond)
	}
	lostUpdate()
}

func checkThenAct() {
	a := account{balance: 1}
	withdraw := func() {
		if a.get() > 0 {
			a.add(-1)
		}
	}
	together(withdraw, withdraw)
	expect(a.balance == 0, "overdrawn")
}

func closeSend() {
	var closed atomic.Bool
	c := make(chan int, 1)
	together(func() {
		defer func() { expect(recover() == nil, "sent on a closed channel") }()
		if !closed.Load() {
			c <- 1
		}
	}, func() {
		closed.Store(true)
		close(c)
	})
}

func lateAdd() {
	var work sync.WaitGroup
	var done atomic.Bool
	started := make(chan struct{})
	go func() {
		close(started)
		work.Add(1)
		done.Store(true)
		work.Done()
	}()
	<-started
	work.Wait()
	expect(done.Load(), "Wait came before Add")
}

func loadStore() {
	var n atomic.Int64
	count := func() { n.Store(n.Load() + 1) }
	together(count, count)
	expect(n.Load() == 2, "a count is lost")
}

// oneLine has no inlined function, so no line begins between the load and the store.
func oneLine() {
	var n int64
	count := func() {
		atomic.StoreInt64(&n, atomic.LoadInt64(&n)+1)
	}
	together(count, count)
	expect(n == 2, "a count is lost")
}

func lockOrder() {
	var a, b account
	transfer := func(from, to *account) {
		from.Lock()
		defer from.Unlock()
		from.balance--
		to.add(1)
	}
	together(func() { transfer(&a, &b) }, func() { transfer(&b, &a) })
}

var nobody *account

// correct has what a breakpoint could upset: a hot loop, growing stacks, the collector, faults and a loop that waits. It prints its order.
func correct() {
	const jobs, rounds = 3, 20_000
	var a account
	var begun atomic.Int64
	order := make(chan int64, jobs)
	job := func() {
		defer func() { expect(recover() != nil, "no fault") }()
		me := begun.Add(1)
		for begun.Load() < jobs {
		}
		for range rounds {
			a.add(1)
		}
		expect(depth(500) == 500, "the stack is damaged")
		order <- me
		nobody.balance++
	}
	together(job, job, job, runtime.GC)
	expect(a.balance == jobs*rounds, "an update is lost")
	fmt.Println(<-order, <-order, <-order, time.Now())
}

func depth(n int) int {
	if n == 0 {
		return 0
	}
	return depth(n-1) + 1
}

// pipeline is correct, and needs less than a millisecond of the second that it has.
func pipeline() {
	began := time.Now()
	numbers, squares := make(chan int), make(chan int)
	together(func() {
		for n := range 500 {
			numbers <- n
		}
		close(numbers)
	}, func() {
		for n := range numbers {
			squares <- n * n
		}
		close(squares)
	}, func() {
		for range squares {
			expect(time.Since(began) < time.Second, "too slow")
		}
	})
}

// setgid is correct. Each thread must make the call, also one that waits.
func setgid() {
	set := func() {
		time.Sleep(time.Millisecond)
		expect(syscall.Setgid(os.Getgid()) == nil, "refused")
	}
	together(set, set, runtime.GC)
}
