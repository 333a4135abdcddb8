package remix

import (
	"os"
	"syscall"

	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
)

// journal logs the current sequence in a mapped file, which needs no system calls. So the sequence is known even after a
// stack overflow, an endless loop or os.Exit. The zero value logs nothing.
type journal struct {
	memory []byte
	// last and end are the offsets of the last call, and of the zero that follows it.
	last, end int
}

func openJournal() (journal, error) {
	f, err := os.Create(wire.LogFile)
	if err != nil {
		return journal{}, err
	}
	defer f.Close()
	if err := f.Truncate(wire.MaxLogBytes); err != nil {
		return journal{}, err
	}

	memory, err := syscall.Mmap(int(f.Fd()), 0, wire.MaxLogBytes, syscall.PROT_READ|syscall.PROT_WRITE,
		syscall.MAP_SHARED)
	return journal{memory: memory}, err
}

func (j *journal) reset() {
	j.last, j.end = 0, 0
	if j.memory != nil {
		j.memory[0] = 0
	}
}

func (j *journal) add(c *wire.Call) {
	j.last = j.end
	j.replaceLast(c)
}

func (j *journal) replaceLast(c *wire.Call) {
	const mostBytes = 3 * wire.MaxMessageBytes // of a call
	if j.last+mostBytes < len(j.memory) {
		j.end = len(c.Append(j.memory[:j.last]))
		j.memory[j.end] = 0
	}
}
