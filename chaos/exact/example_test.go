//go:build linux && amd64

package exact_test

import (
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/exact"
)

// The seed decides the output of a program that prints random numbers: seed 1 repeats it, and seed 2 does not.
func Example() {
	output := func(seed uint64) string {
		// With these arguments, this package's test binary is such a program.
		cmd := exec.Command(os.Args[0], "subject", "random")
		var out strings.Builder
		cmd.Stdout = &out
		run, err := exact.Start(cmd, exact.Options{Seed: seed})
		if err != nil {
			panic(err)
		}
		if err := run.Wait(); err != nil {
			panic(err)
		}
		return out.String()
	}
	first := output(1)
	fmt.Println("seed 1 repeats the output:", output(1) == first)
	fmt.Println("seed 2 repeats the output:", output(2) == first)
}
