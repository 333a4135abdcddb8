package main

import (
	"errors"
	"fmt"
	"os"
)

func main() {
	err := errors.New("usage: chaoscover build DIR MAIN PACKAGES... | chaoscover report DIR")
	switch args := os.Args[1:]; {
	case len(args) >= 4 && args[0] == "build":
		err = build(args[1], args[2], args[3:])
	case len(args) == 2 && args[0] == "report":
		err = report(os.Stdout, args[1])
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "chaoscover:", err)
		os.Exit(1)
	}
}
