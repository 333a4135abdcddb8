package sim

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"

	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/internal/crashfs"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/node/link"
)

// device is what of a replica outlasts its machine: its disk as the last life has left it.
type device struct {
	home  string // real folder of all lives
	lives int

	image ground.Image
	files *crashfs.FS
	// joining is the replica's marker: it is set on a device that is new. strictly is set when the log was set aside.
	joining, strictly bool
	// identity is the cluster's, once the replica knows it. It outlasts the log.
	identity link.Identity
	// origin and originIndex are the provisional identity and the log index of an imported state, or zero.
	origin      link.Identity
	originIndex uint64
	// roster has the members once they were changed. It outlasts the log too.
	roster []byte
	// wipes counts how often the device was made new.
	wipes int
	// damagedLog says that a fault damaged the log, and that it was not set aside since.
	damagedLog bool
	// evidence is of a divergence that was found; nil for none.
	evidence *node.Evidence
}

func newDevice(home string) *device {
	return &device{home: home, image: ground.NewImage(), joining: true}
}

// folder is the real folder of the next life.
func (d *device) folder() string {
	d.lives++
	return filepath.Join(d.home, fmt.Sprint(d.lives))
}

// plug gives the disk and the files for a new life.
func (d *device) plug(f *diskFaults, g *ground.Gate, dead chan struct{}) (*ground.Disk, *crashfs.FS, error) {
	if d.files == nil {
		fresh, err := crashfs.New(d.folder(), f.DiskFaults, dead)
		if err != nil {
			return nil, nil, err
		}
		d.files = fresh
	}
	d.files.Attach(f.DiskFaults, dead)
	return ground.NewDisk(d.image, f, g, dead), d.files, nil
}

// left is what a life leaves.
type left struct{ lost, torn int }

// unplug takes the disk out of a machine whose power fails: from now on the old life works on a copy that nobody sees again.
func (d *device) unplug(from *ground.Disk, power plan.Power, r *rand.Rand) (left, error) {
	var l left
	d.image, l.lost, l.torn = from.After(ground.Power(power), r)
	files, lost, torn, err := d.files.AfterCrash(d.folder(), power, r)
	if err != nil {
		return l, fmt.Errorf("carry checkpoints over a crash: %w", err)
	}
	d.files = files
	l.lost, l.torn = l.lost+lost, l.torn+torn
	return l, nil
}

// wipe makes the device new.
func (d *device) wipe() {
	d.image, d.files, d.joining, d.strictly, d.damagedLog, d.evidence = ground.NewImage(), nil, true, false, false, nil
	d.identity, d.roster = link.Identity{}, nil
	d.origin, d.originIndex = link.Identity{}, 0
	d.wipes++
}
