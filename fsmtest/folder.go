package fsmtest

import "github.com/hashicorp/raft"

// folder is the data directory of a machine created by Options.Open.
type folder struct {
	dir string
	// host holds the clean-ups of the machine that has the folder open.
	host *host
}

// open closes the machine that uses the folder, if any, and opens another.
func (f *folder) open(rn *runner) raft.FSM {
	f.close()
	f.host = newHost(rn.t)
	return rn.Open(f.host, f.dir)
}

func (f *folder) close() {
	if f.host != nil {
		f.host.close()
	}
}

// reopen closes the last machine of h, and opens another in its folder.
func (rn *runner) reopen(h *host) raft.FSM { return h.folder.open(rn) }
