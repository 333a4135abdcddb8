package gobuild

import (
	"context"
	"errors"
	"fmt"
	"go/types"
	"os/exec"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/raftfsm"
)

// raceFlags turn the race detector on. They switch checkptr off, which -race implies: its checks end the process inside
// boltdb/bolt, even if the program uses that library correctly.
var raceFlags = []string{"-race", "-gcflags=all=-d=checkptr=0", "-gcflags=-e -d=checkptr=0"}

// WithRace returns a compiler whose binaries have the race detector.
func (c *Compiler) WithRace() *Compiler {
	return &Compiler{settings: c.settings, dir: c.dir, flags: raceFlags}
}

// CheckRace returns an error if the go command cannot build with the race detector in dir.
func CheckRace(ctx context.Context, dir string) error {
	var env struct {
		CC  string
		Cgo string `json:"CGO_ENABLED"`
	}
	if readGoJSON(ctx, dir, &env, "env", "-json", "CC", "CGO_ENABLED") != nil {
		return nil // the build fails too, and explains why
	}

	if cc := splitQuoted(env.CC); len(cc) > 0 {
		if _, err := exec.LookPath(cc[0]); err != nil {
			return fmt.Errorf("the race detector needs a C compiler, and %s was not found: install one, or set CC",
				cc[0])
		}
	}
	if env.Cgo != "1" {
		return errors.New("the race detector needs cgo: set CGO_ENABLED=1")
	}
	return nil
}

// ConcurrentGetters returns the getters that the race check calls concurrently with Apply and Restore. It omits
// properties, and the methods that directives leave out.
func (in *Inspection) ConcurrentGetters() []raftfsm.Getter {
	if in.Result == nil {
		return nil
	}
	p := &program{directives: newDirectiveReader(in.source).readDirectives()}
	return in.Result.ConcurrentGetters(p.isLocal, p.ignored, func(fn *types.Func) bool { return p.queries[fn] })
}
