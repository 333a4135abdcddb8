//go:build linux && amd64

package exact

import (
	"bytes"
	crand "crypto/rand"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// subjects are programs whose output is chance, or takes long. The tests run them with this test binary, started again.
var subjects = map[string]func(){
	"maps": func() {
		m := map[int]int{}
		for i := range 40 {
			m[i] = i
		}
		for k := range m {
			fmt.Print(k, " ")
		}
	},
	"select": func() {
		a, b := make(chan int, 100), make(chan int, 100)
		for range 100 {
			a <- 0
			b <- 1
		}
		for range 100 {
			select {
			case <-a:
				fmt.Print("a")
			case <-b:
				fmt.Print("b")
			}
		}
	},
	"random": func() {
		secret := make([]byte, 100)
		_, _ = crand.Read(secret)
		fmt.Printf("%x %d %d\n", secret, rand.Uint64(), maphash.String(maphash.MakeSeed(), "text"))
	},
	"bytes": func() {
		for size := range 40 {
			data := make([]byte, size)
			_, _ = crand.Read(data)
			fmt.Printf("%x\n", data)
		}
	},
	"clock": func() {
		began := time.Now()
		time.Sleep(time.Hour)
		<-time.After(time.Hour)
		fmt.Println(began, time.Since(began))
	},
	"addresses": func() {
		var onStack int
		memory, err := syscall.Mmap(-1, 0, 4096, syscall.PROT_READ, syscall.MAP_ANON|syscall.MAP_PRIVATE)
		fmt.Printf("%p %p %p %v\n", new([64]byte), &onStack, memory, err)
	},
	"glances": func() {
		began := time.Now()
		for range 1000 {
			_ = time.Now()
		}
		fmt.Print(time.Since(began) < time.Millisecond)
	},
	"crowd":    crowd,
	"counts":   counts,
	"looks":    looks,
	"threads":  threads,
	"sockets":  sockets,
	"children": children,
	"waits":    waits,
	"nice": func() {
		err := syscall.Setpriority(syscall.PRIO_PROCESS, 0, 15)
		now, _ := syscall.Getpriority(syscall.PRIO_PROCESS, 0)
		fmt.Println(err, 20-now)
	},
	"polls":     polls,
	"dozes":     dozes,
	"interrupt": interrupt,
	"exit":      func() { os.Exit(7) },
	"killed":    func() { _ = syscall.Kill(os.Getpid(), syscall.SIGKILL); select {} },
	"input": func() {
		text, err := io.ReadAll(os.Stdin)
		fmt.Printf("%q %v\n", text, err)
	},
	"forever": func() {
		time.AfterFunc(time.Minute, func() { fmt.Println("a minute"); os.Exit(0) })
		//lint:ignore SA5002 it is there to spin
		for {
		}
	},
	"starts": starts,
	"onward": onward,
	"sleeps": func() { time.Sleep(time.Second); fmt.Println("slept") },
}

// polls has goroutines wait in calls of their own while others sleep: Go's scheduler knows nothing of them.
func polls() {
	poll, err := syscall.EpollCreate1(0)
	var pipe [2]int
	err = errors.Join(err, syscall.Pipe(pipe[:]))
	err = errors.Join(err, syscall.EpollCtl(poll, syscall.EPOLL_CTL_ADD, pipe[0], &syscall.EpollEvent{Events: syscall.EPOLLIN}))
	go func() {
		time.Sleep(time.Second)
		_, _ = syscall.Write(pipe[1], []byte("x"))
	}()
	n, failed := syscall.EpollWait(poll, make([]syscall.EpollEvent, 1), -1)
	fmt.Println(n, err, failed)
	began := time.Now()
	go func() {
		time.Sleep(time.Second)
		fmt.Println("others go on:", time.Since(began) < time.Minute)
	}()
	_ = syscall.Nanosleep(&syscall.Timespec{Sec: 3600}, nil)
	fmt.Println(time.Since(began).Round(time.Hour))
}

// dozes has a goroutine wait in a call of its own just after all had slept, so that Go's sysmon slept too and is being
// woken.
func dozes() {
	poll, err := syscall.EpollCreate1(0)
	var pipe [2]int
	err = errors.Join(err, syscall.Pipe(pipe[:]))
	err = errors.Join(err, syscall.EpollCtl(poll, syscall.EPOLL_CTL_ADD, pipe[0], &syscall.EpollEvent{Events: syscall.EPOLLIN}))
	for range 5 {
		time.Sleep(50 * time.Millisecond)
		read := make(chan int)
		go func() {
			runtime.Gosched() // its time begins anew, and so does that of calls: sysmon has to look twice
			_ = syscall.Close(-1)
			n, _ := syscall.EpollWait(poll, make([]syscall.EpollEvent, 1), -1)
			_, _ = syscall.Read(pipe[0], make([]byte, 1))
			read <- n
		}()
		time.Sleep(50 * time.Millisecond)
		_, _ = syscall.Write(pipe[1], []byte("x"))
		fmt.Print(<-read, err, " ")
	}
}

// onward fails if the clock ever goes back, for any of some goroutines that keep the collector busy.
func onward() {
	var latest atomic.Int64
	var all sync.WaitGroup
	began := time.Now()
	for range 4 {
		all.Go(func() {
			for range 10 {
				before := latest.Load()
				now := int64(time.Since(began))
				if now < before {
					fmt.Println("the clock went back by", time.Duration(before-now))
					os.Exit(1)
				}
				latest.Store(now)
				runtime.GC()
			}
		})
	}
	all.Wait()
}

// crowd has goroutines allocate memory until another one, which sleeps for a moment, stops them. They make no calls but
// the collector's.
func crowd() {
	var stop atomic.Bool
	var all sync.WaitGroup
	for range 20 {
		all.Go(func() {
			for !stop.Load() {
				_ = bytes.Clone(make([]byte, 1<<12))
			}
		})
	}
	began := time.Now()
	time.Sleep(50 * time.Millisecond)
	took := time.Since(began)
	stop.Store(true)
	all.Wait()
	fmt.Println(took < 100*time.Millisecond, took)
}

// looks counts how often it looks at the clock until a goroutine on another thread gets its turn. It computes for long
// in between.
func looks() {
	runtime.GOMAXPROCS(2)
	sum := uint64(1)
	for range 3 {
		var done atomic.Bool
		go func() { done.Store(true) }()
		count := 0
		for ; !done.Load(); count++ {
			for i := range uint64(1_000_000) {
				sum = sum*sum + i
			}
			_ = time.Now()
		}
		fmt.Print(count, " ")
	}
	fmt.Println(sum)
}

// threads has goroutines on threads of their own take turns as the system lets them.
func threads() {
	var mu sync.Mutex
	var all sync.WaitGroup
	var order bytes.Buffer
	for i := range 8 {
		all.Go(func() {
			runtime.LockOSThread()
			for range 20 {
				mu.Lock()
				fmt.Fprint(&order, i)
				mu.Unlock()
				_, _ = os.Stat("/")
				time.Sleep(time.Duration(rand.IntN(1000)) * time.Microsecond)
			}
		})
	}
	all.Wait()
	fmt.Println(order.String())
}

// sockets has a server answer requests in the order of its own dice, and shows all ports.
func sockets() {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		fmt.Println(err)
		return
	}
	var mu sync.Mutex
	handle := func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(time.Duration(rand.IntN(1000)) * time.Millisecond)
		mu.Lock()
		defer mu.Unlock()
		fmt.Println(r.URL, r.RemoteAddr, r.Host)
	}
	go func() { _ = http.Serve(l, http.HandlerFunc(handle)) }()
	var all sync.WaitGroup
	for i := range 10 {
		all.Go(func() {
			r, err := http.Get(fmt.Sprintf("http://%v/%d", l.Addr(), i))
			if err != nil {
				fmt.Println(err)
				return
			}
			_ = r.Body.Close()
		})
	}
	all.Wait()
}

// children starts processes that take chance and time.
func children() {
	var all sync.WaitGroup
	outputs := make([][]byte, 3)
	for i, name := range []string{"random", "clock", "threads"} {
		all.Go(func() {
			out, err := exec.Command(os.Args[0], "subject", name).CombinedOutput()
			outputs[i] = fmt.Append(out, err)
		})
	}
	all.Wait()
	fmt.Printf("%s %v\n", outputs, time.Now())
}

// waits waits in a loop for a goroutine that gets no turn by itself.
func waits() {
	var done atomic.Bool
	go func() { done.Store(true) }()
	for !done.Load() {
	}
	fmt.Println("done", time.Now())
}

func interrupt() {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM)
	fmt.Println("ready")
	fmt.Println(<-signals)
}

func TestMain(m *testing.M) {
	if len(os.Args) > 2 && os.Args[1] == "subject" {
		subjects[os.Args[2]]()
		os.Exit(0)
	}
	os.Exit(m.Run())
}

// counts computes in a loop whose counter is on the stack, so that the registers are the same in each round of mixes.
func counts() {
	began := time.Now()
	for range 10_000_000 {
		_ = mixes(1, 2, 3, 4)
	}
	fmt.Print(time.Since(began) < time.Millisecond)
}

//go:noinline
func mixes(a, b, c, d uint64) uint64 { return mix(mix(mix(mix(a)+b)+c) + d) }
