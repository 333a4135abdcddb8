package main

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
)

// check runs the program twice and compares the output. It prints the first run's.
func check(o *order) int {
	var texts [2]bytes.Buffer
	var outs [2]outcome
	for i := range texts {
		command := exec.Command(o.program[0], o.program[1:]...)
		var to io.Writer = &texts[i]
		if i == 0 {
			to = io.MultiWriter(to, os.Stdout)
		}
		command.Stdout, command.Stderr = to, to
		outs[i] = run(o, o.seed, command)
		outs[i].exitIfInterrupted()
		if i == 0 || outs[1].err != nil || !slices.Equal(outs[0].doubts, outs[1].doubts) {
			outs[i].tell(os.Stderr)
		}
		if outs[i].err != nil {
			return outs[i].code
		}
	}
	if outs[0].code != outs[1].code {
		fmt.Fprintf(os.Stderr, "exactly: the runs differ: exit code %d, then %d\n", outs[0].code, outs[1].code)
		return exitDiffer
	}
	if line, first, second, differ := difference(&texts[0], &texts[1]); differ {
		fmt.Fprintf(os.Stderr, "exactly: the runs differ at line %d:\n  first:  %s\n  second: %s\n", line, first, second)
		return exitDiffer
	}
	fmt.Fprintf(os.Stderr, "exactly: two runs of seed %d wrote the same output\n", o.seed)
	return outs[0].code
}

// difference returns the first line at which two texts differ.
func difference(a, b io.Reader) (line int, first, second string, differ bool) {
	x, y := bufio.NewReader(a), bufio.NewReader(b)
	for {
		line++
		first, errA := x.ReadString('\n')
		second, errB := y.ReadString('\n')
		if first != second {
			return line, fmt.Sprintf("%q", first), fmt.Sprintf("%q", second), true
		}
		if errA != nil || errB != nil {
			return 0, "", "", false
		}
	}
}
