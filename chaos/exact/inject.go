//go:build linux && amd64

package exact

import (
	"errors"
	"fmt"
	"syscall"
)

// injection executes system calls in a program that has not started yet. It temporarily replaces the program's next
// instruction by a syscall instruction, and single-steps that for each call.
type injection struct {
	// id is the process ID.
	id int
	// savedRegs holds the registers from before the injection.
	savedRegs syscall.PtraceRegs
	// code holds the original bytes at the instruction pointer.
	code [8]byte
	// signals lists the signals that arrived during the injection.
	signals []syscall.Signal
}

// inject begins an injection in the stopped process id. The method restore ends it.
func inject(id int) (*injection, error) {
	in := &injection{id: id}
	if err := syscall.PtraceGetRegs(id, &in.savedRegs); err != nil {
		return nil, fmt.Errorf("read the registers: %w", err)
	}
	if _, err := syscall.PtracePeekData(id, uintptr(in.savedRegs.Rip), in.code[:]); err != nil {
		return nil, fmt.Errorf("read the first instruction: %w", err)
	}
	return in, poke(id, in.savedRegs.Rip, append([]byte{0x0f, 0x05}, in.code[2:]...)) // syscall
}

// call executes the system call nr in the program, and returns its result.
func (in *injection) call(nr uint64, args ...uint64) (uint64, error) {
	r := in.savedRegs
	r.Rax = nr
	r.Orig_rax = ^uint64(0)
	for i, to := range []*uint64{&r.Rdi, &r.Rsi, &r.Rdx, &r.R10, &r.R8, &r.R9} {
		if i < len(args) {
			*to = args[i]
		}
	}

	if err := syscall.PtraceSetRegs(in.id, &r); err != nil {
		return 0, err
	}
	if err := in.step(); err != nil {
		return 0, fmt.Errorf("call %d: %w", nr, err)
	}

	if err := syscall.PtraceGetRegs(in.id, &r); err != nil {
		return 0, err
	}
	if e := -int64(r.Rax); e > 0 && e < 4096 {
		return 0, syscall.Errno(e)
	}
	return r.Rax, nil
}

// step single-steps the injected syscall instruction until the call has completed. It skips the extra stop that a child
// process makes if its inherited seccomp filter intercepts the call. Signals that arrive meanwhile are saved, and the
// method restore sends them again.
func (in *injection) step() error {
	for {
		if err := syscall.PtraceSingleStep(in.id); err != nil {
			return err
		}
		switch _, status, err := waitForStop(oneThread, in.id, 0); {
		case err != nil || status == int(syscall.SIGTRAP):
			return err
		case status == int(syscall.SIGSEGV) || status == int(syscall.SIGILL):
			return fmt.Errorf("stopped with status %x", status)
		case status>>8 == 0:
			in.signals = append(in.signals, syscall.Signal(status))
		}
	}
}

// restore restores the program's original code and registers.
func (in *injection) restore() error {
	for _, s := range in.signals {
		_ = syscall.Kill(in.id, s)
	}
	in.savedRegs.Orig_rax = ^uint64(0)
	return errors.Join(poke(in.id, in.savedRegs.Rip, in.code[:]), syscall.PtraceSetRegs(in.id, &in.savedRegs))
}

// poke writes to the program's memory, even if it is read-only.
func poke(id int, at uint64, data []byte) error {
	n, err := syscall.PtracePokeData(id, uintptr(at), data)
	if err == nil && n != len(data) {
		err = fmt.Errorf("%d bytes of %d written", n, len(data))
	}
	return err
}
