package remix

import (
	"os"
	"syscall"

	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
)

// journal logs the steps of the current sequence in a memory-mapped file, so logging needs no system call. If the
// process dies of a stack overflow, an endless loop or os.Exit, Lockstep reads the fatal sequence from that file. The
// zero value logs nothing.
type journal struct {
	// memory is the mapped wire.LogFile.
	memory []byte
	// last is the offset of the last call.
	last int
	// end is the offset of the zero byte that follows the last call, and ends the log.
	end int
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

// replaceLast overwrites the last call, for example to add its reply. It does nothing if the file is nearly full.
func (j *journal) replaceLast(c *wire.Call) {
	const mostBytes = 3 * wire.MaxMessageBytes // of a call
	if j.last+mostBytes < len(j.memory) {
		j.end = len(c.Append(j.memory[:j.last]))
		j.memory[j.end] = 0
	}
}
