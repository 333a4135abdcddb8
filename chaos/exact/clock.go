//go:build linux && amd64

package exact

import (
	"encoding/binary"
	"fmt"
	"syscall"
	"time"
)

// Addresses of two pages that the tracer maps into each program. The clock page holds data that all processes share
// with the tracer, and the code page holds the machine code that uses it. The clock page has this layout:
//
//	offset  bytes  content
//	0       8      the virtual time
//	8       8      the alarm time (clock.setAlarm)
//	16      8      the state of the random generator (randomWord)
//	24      4      the duration of the next clock read (pace)
//	28      4      the growth of that duration per read
//	32      4      samplesLeft
//	40      4      lapsLeft
const (
	// clockPage is free in every program: it lies below Go's heap, and above what the linker places.
	clockPage = 0x2_0000_0000
	// zeroTimespec is always zero. It replaces the timeout of a poll.
	zeroTimespec = clockPage + 64
	// scratchArea holds the arguments of system calls that the tracer injects or rewrites.
	scratchArea = clockPage + 1024
	// codePage begins with clockCode.
	codePage = clockPage + pageSize
	// syscallCode holds a syscall instruction, for thread.injectCall.
	syscallCode = codePage + pageSize - 8

	pageSize = 4096
)

// epoch is the virtual time at the start of every run, in nanoseconds since 1970. It is in the past, so that file times
// stamped by the real clock can be told apart from virtual times that the program sets.
var epoch = uint64(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).UnixNano())

// clock is the program's virtual time, in nanoseconds since 1970. Each read advances it by at least readCost; see
// pace.
type clock struct {
	// fd is an in-memory file of one page. fileTimeNow uses it even if the page is a segment.
	fd int
	// segment is the ID of the System V shared memory segment that holds the page, or -1 if the page is mapped from fd.
	segment int
	// page is the tracer's mapping of the clock page.
	page []byte
	pace pace
}

// pace says how far each clock read advances virtual time. The step starts at readCost, and grows for as long as the
// program makes no system call. Otherwise a loop that spins until a deadline would need too many reads to reach it.
type pace struct {
	// constantReads is the number of initial reads that each take readCost.
	constantReads int32
	// growth is the number of nanoseconds that each further read takes more than the previous one.
	growth int32
}

// usualPace is for traced runs, and lightPace for Options.Light. With either, about 4,500 reads fill a time slice.
// usualPace starts slowly because tests may expect a thousand calls of time.Now, of two reads each, to take under a
// millisecond.
var usualPace, lightPace = pace{constantReads: 2500, growth: 4}, pace{growth: 1}

// The virtual duration of each operation, in ns. They are nonzero so that a loop that runs until a deadline terminates.
const (
	readCost     = 100     // a read of the clock
	callCost     = 500     // an intercepted system call
	signalCost   = 20_000  // the delivery of a signal
	pollCost     = 50_000  // added to callCost for a poll
	gcCost       = 500_000 // half of a garbage collection cycle
	gcCostPerMiB = 250_000 // added to gcCost per MiB of memory growth
)

// newClock creates the virtual clock in shared memory. If segment is set, that is a System V segment, which a process
// in another user namespace needs because it may not open the tracer's file descriptors.
func newClock(segment bool) (*clock, error) {
	fd, err := sharedMemory(pageSize)
	if err != nil {
		return nil, fmt.Errorf("make the page for the clock: %w", err)
	}

	c := &clock{fd: fd, segment: -1}
	if segment {
		c.segment, c.page, err = sharedSegment(pageSize)
	} else {
		c.page, err = syscall.Mmap(fd, 0, pageSize, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
	}
	if err != nil {
		_ = syscall.Close(fd)
		return nil, fmt.Errorf("map the page for the clock: %w", err)
	}

	c.set(epoch)
	return c, nil
}

func (c *clock) now() uint64           { return binary.LittleEndian.Uint64(c.page) }
func (c *clock) set(now uint64)        { binary.LittleEndian.PutUint64(c.page, now) }
func (c *clock) advance(ns uint64)     { c.set(c.now() + ns) }
func (c *clock) setAlarm(at uint64)    { binary.LittleEndian.PutUint64(c.page[8:], at) }
func (c *clock) advanceTo(when uint64) { c.set(max(c.now(), when)) }

// resetAtCall runs at each intercepted system call. It resets three values in the clock page: the virtual time per
// clock read (see pace), the number of clock reads that Go's scheduler may make without advancing the clock
// (freeSamples), and the iteration counter of busy-wait loops.
func (c *clock) resetAtCall() {
	binary.LittleEndian.PutUint32(c.page[24:], uint32(readCost-c.pace.constantReads*c.pace.growth))
	binary.LittleEndian.PutUint32(c.page[28:], uint32(c.pace.growth))
	binary.LittleEndian.PutUint32(c.page[samplesLeft-clockPage:], freeSamples)
	c.setLaps(firstBatch)
}

func (c *clock) close() {
	if c.segment >= 0 {
		detachSegment(c.page)
	} else {
		_ = syscall.Munmap(c.page)
	}
	_ = syscall.Close(c.fd)
}

// alarmMarker marks a sched_yield call that comes from the virtual clock. The clock's code makes that call, with
// alarmMarker as its argument, when a thread reads the clock at or after the alarm time (the second word of the clock's
// page). This lets the scheduler run other threads that are due.
const alarmMarker = 0x7e1cc10c

// clockCode returns the machine code that replaces the vDSO's functions, and the offset of each function in it.
func clockCode() (code []byte, entries map[string]int) {
	entries = map[string]int{}

	// read advances the clock by the current duration of a read (see pace), and leaves the earlier time in rcx.
	read := binary.LittleEndian.AppendUint64([]byte{0x48, 0xb8}, clockPage) // movabs rax, clockPage
	read = append(read,
		0x8b, 0x48, 28, //                mov ecx, [rax+28]
		0x0f, 0xc1, 0x48, 24, //          xadd [rax+24], ecx
		0x83, 0xf9, readCost, //         cmp ecx, readCost
		0x7d, 5, //                       jge over the next one
		0xb9, readCost, 0, 0, 0, //      mov ecx, readCost
		0xf0, 0x48, 0x0f, 0xc1, 0x08) //  lock xadd [rax], rcx

	// divide splits the nanoseconds in rax into seconds, in rax, and the rest, in rdx.
	divide := []byte{
		0x31, 0xd2, //                    xor edx, edx
		0xb9, 0x00, 0xca, 0x9a, 0x3b, //  mov ecx, 1000000000
		0x48, 0xf7, 0xf1, //              div rcx
	}

	// Only clock_gettime checks the alarm. All clock IDs get the same time.
	entries["__vdso_clock_gettime"] = len(code)
	code = append(code, read...)
	code = append(code,
		0x49, 0x89, 0xc8, //                    mov r8, rcx
		0x48, 0x3b, 0x48, 8, //                 cmp rcx, [rax+8]
		0x72, 12, //                            jb on
		0xbf, //                                mov edi, alarmMarker
		alarmMarker&0xff, alarmMarker>>8&0xff, alarmMarker>>16&0xff, alarmMarker>>24,
		0xb8, syscall.SYS_SCHED_YIELD, 0, 0, 0, // mov eax, SYS_sched_yield
		0x0f, 0x05, //                          syscall
		0x4c, 0x89, 0xc0) //                on: mov rax, r8
	code = append(code, divide...)
	code = append(code,
		0x48, 0x89, 0x06, //        mov [rsi], rax
		0x48, 0x89, 0x56, 0x08, //  mov [rsi+8], rdx
		0x31, 0xc0, 0xc3) //        xor eax, eax; ret

	entries["__vdso_gettimeofday"] = len(code)
	code = append(code,
		0x48, 0x85, 0xff, //  test rdi, rdi
		0x74, 0) //           jz out
	from := len(code)
	code = append(code, read...)
	code = append(code, 0x48, 0x89, 0xc8) // mov rax, rcx
	code = append(code, divide...)
	code = append(code,
		0x48, 0x89, 0x07, //              mov [rdi], rax
		0x89, 0xd0, 0x31, 0xd2, //        mov eax, edx; xor edx, edx
		0xb9, 0xe8, 0x03, 0x00, 0x00, //  mov ecx, 1000
		0x48, 0xf7, 0xf1, //              div rcx
		0x48, 0x89, 0x47, 0x08) //        mov [rdi+8], rax
	code[from-1] = byte(len(code) - from)
	code = append(code, 0x31, 0xc0, 0xc3) // out: xor eax, eax; ret

	entries["__vdso_time"] = len(code)
	code = append(code, read...)
	code = append(code, 0x48, 0x89, 0xc8) // mov rax, rcx
	code = append(code, divide...)
	code = append(code,
		0x48, 0x85, 0xff, //  test rdi, rdi
		0x74, 3, //           jz out
		0x48, 0x89, 0x07, //  mov [rdi], rax
		0xc3) //              out: ret

	// The program always runs on CPU 0 of node 0.
	entries["__vdso_getcpu"] = len(code)
	code = append(code,
		0x31, 0xc0, //              xor eax, eax
		0x48, 0x85, 0xff, 0x74, 2, 0x89, 0x07, // test rdi, rdi; jz; mov [rdi], eax
		0x48, 0x85, 0xf6, 0x74, 2, 0x89, 0x06, // test rsi, rsi; jz; mov [rsi], eax
		0xc3) // ret

	entries["__vdso_getrandom"] = len(code)
	return append(code, getrandomCode()...), entries
}
