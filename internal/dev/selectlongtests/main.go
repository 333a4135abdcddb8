package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
)

func main() {
	args, err := testArguments(os.Args[1:])
	if err != nil {
		fmt.Fprintln(os.Stderr, "selectlongtests:", err)
		os.Exit(1)
	}
	fmt.Println(strings.Join(args, " "))
}

// testArguments returns the arguments for go test that run the selected tests of the packages in dirs.
func testArguments(dirs []string) ([]string, error) {
	var names, packages []string
	s := newSelector(".")
	for _, dir := range dirs {
		tests, err := s.tests(dir)
		if err != nil {
			return nil, err
		}
		if len(tests) > 0 {
			names, packages = append(names, tests...), append(packages, dir)
		}
	}
	if len(names) == 0 {
		return nil, errors.New("no test is selected")
	}
	slices.Sort(names)
	return append([]string{"-run=^(" + strings.Join(slices.Compact(names), "|") + ")$"}, packages...), nil
}
