// Command compare runs cluster fuzz and a test of pgregory.net/rapid on the same packages, with the same CPU time. Run it
// in the root of this module:
//
//	go run ./compare -cluster PATH [flags] PACKAGE...
//
// Each package has a TestRapid, and two bugs that the argument of its New selects.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

var (
	cluster = flag.String("cluster", "", "the `path` of the cluster command")
	budget  = flag.Duration("cpu", 30*time.Second, "the CPU time of one search")
	seeds   = flag.Int("seeds", 3, "the searches for each bug")
	extra   = flag.String("flags", "", "more `flags` for cluster fuzz")
)

func main() {
	flag.Parse()
	if err := compare(flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "compare:", err)
		os.Exit(1)
	}
}

func compare(packages []string) error {
	if *cluster == "" || len(packages) == 0 || *budget <= 0 || *seeds < 1 {
		return errors.New("usage: compare -cluster PATH [-cpu 30s] [-seeds 3] [-flags FLAGS] PACKAGE...")
	}
	scratch, err := os.MkdirTemp("", "compare-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(scratch)

	fmt.Printf("Each search has %v of CPU time. The bugs' columns have the CPU-seconds until they were found, by seed.\n\n",
		*budget)
	fmt.Println("| package | tool | start-up, CPU-s | steps a CPU-second | found | bug 1 | bug 2 |")
	fmt.Println("|---|---|--:|--:|--:|---|---|")
	for _, name := range packages {
		rapid, err := rapidTool(name, scratch)
		if err != nil {
			return err
		}
		for _, t := range []tool{fuzzTool(name, scratch), rapid} {
			row, err := t.measure()
			if err != nil {
				return fmt.Errorf("%s on %s: %w", t.name, name, err)
			}
			fmt.Printf("| `%s` | %s | %s |\n", name, t.name, strings.Join(row, " | "))
		}
	}
	return nil
}

// tool searches one package.
type tool struct {
	name    string
	command func(bug, seed int) *exec.Cmd
	// begins and finds are what it prints when its search begins, and when it has found a bug.
	begins, finds string
	// build is the CPU time that was needed before the first command.
	build time.Duration
}

func fuzzTool(name, scratch string) tool {
	return tool{name: "`cluster fuzz`", begins: "searching with", finds: "found after",
		command: func(bug, seed int) *exec.Cmd {
			// The search would otherwise learn from the tests that it is compared with.
			args := []string{"fuzz", "--no-unit-tests", "--module", "./" + name, "--init", fmt.Sprintf("[%d]", bug),
				"--seed", strconv.Itoa(seed), "--jobs", "1", "--duration", "0", "--json",
				"--out", filepath.Join(scratch, "fuzz")}
			cmd := exec.Command(*cluster, slices.Concat(args, strings.Fields(*extra))...)

			// The first search finds no compiled module, as after an edit.
			cmd.Env = append(os.Environ(), "LOCKSTEP_CACHE="+filepath.Join(scratch, "cache"))
			return cmd
		}}
}

func rapidTool(name, scratch string) (tool, error) {
	binary := filepath.Join(scratch, "test")
	build := exec.Command("go", "test", "-c", "-o", binary, "./"+name)
	if out, err := build.CombinedOutput(); err != nil {
		return tool{}, fmt.Errorf("build the test of %s: %w\n%s", name, err, out)
	}

	return tool{name: "rapid", finds: "--- FAIL", build: cpuOfEnded(build),
		command: func(bug, seed int) *exec.Cmd {
			// Successive checks take successive seeds, so those of two searches must lie far apart.
			return exec.Command(binary, "-test.run=^TestRapid$", fmt.Sprint("-bug=", bug),
				fmt.Sprint("-rapid.seed=", uint64(seed)<<48), "-rapid.checks=1000000000", "-rapid.shrinktime=0",
				"-rapid.nofailfile")
		}}, nil
}

// measure returns the tool's cells of the table. Its speed is that on the package without a bug.
func (t tool) measure() ([]string, error) {
	correct, err := t.search(0, 1)
	if err != nil {
		return nil, err
	}
	if correct.found {
		return nil, errors.New("it has reported a bug in the correct package")
	}

	found, bugs := 0, []string{}
	for bug := 1; bug <= 2; bug++ {
		var times []string
		for seed := 1; seed <= *seeds; seed++ {
			r, err := t.search(bug, seed)
			switch {
			case err != nil:
				return nil, err
			case r.found:
				found++
				times = append(times, fmt.Sprintf("%.1f", r.search.Seconds()))
			default:
				times = append(times, "missed")
			}
		}
		bugs = append(bugs, strings.Join(times, ", "))
	}

	return append([]string{fmt.Sprintf("%.1f", (t.build + correct.startUp).Seconds()),
		fmt.Sprintf("%.0f", float64(correct.steps)/correct.search.Seconds()),
		fmt.Sprintf("%d of %d", found, 2**seeds)}, bugs...), nil
}
