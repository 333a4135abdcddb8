//go:build linux && amd64

package exact

import (
	"bytes"
	"cmp"
	"debug/elf"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"syscall"
)

// image is a loaded program that has not started yet. Its methods remove what would differ between runs.
type image struct {
	// in executes system calls in the program.
	in *injection
	// random is the address of the AT_RANDOM bytes.
	random uint64
	// vdso is the address of the vDSO, or 0 if there is none.
	vdso uint64
	// entryPoint is the address of the program's entry point, not the dynamic linker's.
	entryPoint uint64
}

// newImage reads the auxiliary vector of the stopped process id, and begins an injection in it.
func newImage(id int) (*image, error) {
	auxv, err := os.ReadFile(fmt.Sprintf("/proc/%d/auxv", id))
	if err != nil {
		return nil, err
	}
	at := auxiliary(auxv)
	if at[auxRandom] == 0 {
		return nil, errors.New("the system gives programs no random bytes to start with")
	}
	in, err := inject(id)
	return &image{in, at[auxRandom], at[auxVDSO], at[auxEntry]}, err
}

// Keys of the auxiliary vector.
const auxEntry, auxRandom, auxVDSO = 9, 25, 33

func auxiliary(auxv []byte) map[uint64]uint64 {
	values := map[uint64]uint64{}
	for ; len(auxv) >= 16; auxv = auxv[16:] {
		values[binary.LittleEndian.Uint64(auxv)] = binary.LittleEndian.Uint64(auxv[8:])
	}
	return values
}

// seed overwrites the AT_RANDOM bytes, which determine map order, select order and hash seeds.
func (m *image) seed(seed uint64) error {
	word := binary.LittleEndian.AppendUint64(nil, mix(2*seed+1))
	return poke(m.in.id, m.random, binary.LittleEndian.AppendUint64(word, mix(2*seed+2)))
}

// mix is the finalizer of splitmix64.
func mix(z uint64) uint64 {
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

const mapFixedNoReplace = 0x100000 // older kernels treat the address as a hint

// attach maps the virtual clock c into the program.
func (m *image) attach(c *clock) error {
	if err := m.attachPage(c); err != nil {
		return err
	}
	const flags = syscall.MAP_PRIVATE | syscall.MAP_ANONYMOUS
	if err := m.mapPage(codePage, syscall.PROT_EXEC, flags, ^uint64(0)); err != nil {
		return err
	}
	return errors.Join(poke(m.in.id, syscallCode, []byte{0x0f, 0x05}), m.replaceClock())
}

// attachPage maps the clock page into the program: as a System V segment, or through the tracer's descriptor in /proc.
func (m *image) attachPage(c *clock) error {
	if c.segment >= 0 {
		if _, err := m.in.call(syscall.SYS_SHMAT, uint64(c.segment), clockPage, 0); err != nil {
			return fmt.Errorf("attach the clock (shmat): %w", err)
		}
		return nil
	}

	path := fmt.Sprintf("/proc/%d/fd/%d\x00", os.Getpid(), c.fd)
	at := (m.in.savedRegs.Rsp - 4096) &^ 15 // below the stack
	if err := poke(m.in.id, at, []byte(path)); err != nil {
		return err
	}
	fd, err := m.in.call(syscall.SYS_OPEN, at, syscall.O_RDWR|syscall.O_CLOEXEC)
	if err != nil {
		return fmt.Errorf("open the clock: %w", err)
	}

	if err := m.mapPage(clockPage, syscall.PROT_WRITE, syscall.MAP_SHARED, fd); err != nil {
		return err
	}
	if _, err := m.in.call(syscall.SYS_CLOSE, fd); err != nil {
		return err
	}

	// The path contains the tracer's PID, which differs between runs, so it must not stay in the program's memory.
	return poke(m.in.id, at, make([]byte, len(path)))
}

// mapPage maps a readable page at a fixed address.
func (m *image) mapPage(at, protection, flags, fd uint64) error {
	got, err := m.in.call(syscall.SYS_MMAP, at, pageSize, syscall.PROT_READ|protection, flags|mapFixedNoReplace, fd, 0)
	if err != nil {
		return fmt.Errorf("map a page at %x: %w", at, err)
	}
	if got != at {
		return fmt.Errorf("map a page at %x: it is at %x", at, got)
	}
	return nil
}

// replaceClock patches the vDSO's functions to jump to clockCode.
func (m *image) replaceClock() error {
	code, entries := clockCode()
	if err := poke(m.in.id, codePage, code); err != nil {
		return err
	}
	if m.vdso == 0 {
		return nil // without a vDSO, programs make system calls, which are intercepted
	}

	symbols, err := m.symbols()
	if err != nil {
		return fmt.Errorf("read the vDSO: %w", err)
	}
	for _, s := range symbols {
		at, known := entries[s.Name]
		if !known {
			continue
		}
		jump := binary.LittleEndian.AppendUint64([]byte{0x48, 0xb8}, codePage+uint64(at)) // movabs rax, at
		if err := poke(m.in.id, m.vdso+s.Value, append(jump, 0xff, 0xe0)); err != nil {   // jmp rax
			return fmt.Errorf("replace %s: %w", s.Name, err)
		}
	}
	return nil
}

// symbols returns the dynamic symbols of the program's vDSO.
func (m *image) symbols() ([]elf.Symbol, error) {
	data := make([]byte, 2*pageSize)
	if !readMemory(m.in.id, m.vdso, data) { // it may have one page only
		if n, err := syscall.PtracePeekData(m.in.id, uintptr(m.vdso), data); n == 0 {
			return nil, err
		}
	}
	f, err := elf.NewFile(bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	return f.DynamicSymbols()
}

// isGo reports whether a process runs a Go program. Its second thread is then the runtime's sysmon.
func isGo(id int) bool {
	f, err := elf.Open(fmt.Sprintf("/proc/%d/exe", id))
	if err != nil {
		return false
	}
	defer f.Close()
	return functionTable(f) != nil
}

// functionTable returns a Go program's pclntab section, or nil for any other program.
func functionTable(f *elf.File) *elf.Section {
	return cmp.Or(f.Section(".gopclntab"), f.Section(".data.rel.ro.gopclntab"))
}
