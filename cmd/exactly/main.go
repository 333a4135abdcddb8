// Command exactly runs a program so that the same seed gives the same run: see exactly -h for usage
// and package exact for the design.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/exact"
)

// Exit codes of exactly itself. Any other code is the program's.
const (
	exitFound      = 1 // a deadlock or a leak
	exitUsage      = 2
	exitUnfinished = 123 // a run was ended at -limit
	exitDiffer     = 124 // two runs of one seed differ
	exitFailed     = 125 // the program could not be run exactly
	exitSignal     = 128 // plus the number of the signal that ended the program
)

const help = `exactly runs a Go program so that the same seed gives the same run, to the byte.

  exactly [-seed N] PROGRAM [ARGUMENT ...]
  exactly -check [-seed N] PROGRAM [ARGUMENT ...]
  exactly -why [-seed N] PROGRAM [ARGUMENT ...]
  exactly -seeds FIRST-LAST PROGRAM [ARGUMENT ...]
  go test -exec 'exactly -seed 7' ./...

Build a test binary with go test -c. The program runs one thread at a time and in virtual time, so
sleeps cost nothing.

The exit code is the program's, or else: 1 deadlock or leak, 2 usage error, 123 -limit was reached,
124 -check found a difference, 125 the program could not be run exactly, 128+N signal N ended it.
-why exits with 0 if it finds the scheduling choice that causes the failure. Under go test it exits
with the failure's code instead, so that go test shows the output. It exits with 2 if the seed
passes, or if it also fails without -orders.

`

// searchLimit is the default of -limit with -seeds and -why.
const searchLimit = 2 * time.Minute

// The values of -net.
const netAuto, netPrivate, netHost = "auto", "private", "host"

// config is the parsed command line.
type config struct {
	seed        uint64
	first, last uint64 // the range of seeds; last is 0 for a single seed
	orders      bool
	check       bool
	why         bool
	all         bool
	leaks       bool
	limit       time.Duration
	net         string
	choices     int  // limit on scheduling choices; 0 for no limit
	quit        bool // dump all goroutines at the last scheduling choice, while the one to be preempted is running
	next        bool // with quit: dump while the goroutine that takes over is running, not the preempted one
	journal     string
	program     []string
	started     func(*exact.Run) // if not nil, called when each run starts
}

func main() {
	o, err := parse(os.Args[1:], os.Stderr)
	switch {
	case errors.Is(err, flag.ErrHelp):
		os.Exit(0)
	case err != nil:
		os.Exit(exitUsage)
	case o.last != 0:
		os.Exit(search(o))
	case o.why:
		os.Exit(why(o))
	case o.check:
		os.Exit(check(o))
	default:
		os.Exit(once(o))
	}
}

func parse(args []string, to io.Writer) (*config, error) {
	o, seeds := new(config), ""
	f := flag.NewFlagSet("exactly", flag.ContinueOnError)
	f.SetOutput(to)
	f.Usage = func() {
		fmt.Fprint(to, help)
		f.PrintDefaults()
	}
	f.Uint64Var(&o.seed, "seed", 1, "`number` from which all randomness is derived; ignored with -seeds")
	f.StringVar(&seeds, "seeds", "", "try a `range` of seeds, such as 1-500, in parallel until one fails; implies -orders")
	f.BoolVar(&o.orders, "orders", false,
		"let the seed also choose the order in which goroutines run, and where they are preempted")
	f.BoolVar(&o.check, "check", false,
		"run the program twice with the same seed, and show the first difference in its exit code\n"+
			"or output; ignored with -why")
	f.BoolVar(&o.why, "why", false,
		"for a seed that fails with -orders, find the scheduling choice that causes the failure,\n"+
			"and print the goroutines' stacks at that moment")
	f.StringVar(&o.journal, "journal", "",
		"log the scheduling events of all threads to a `file`; each run overwrites it, so use one seed")
	f.BoolVar(&o.all, "all", false, "with -seeds, go on after a failure, and list each test that fails")
	f.BoolVar(&o.leaks, "leaks", false,
		"fail if any goroutine is still blocked after the last test, and can never be woken")
	f.DurationVar(&o.limit, "limit", 0,
		"end a run as unfinished after this much real `time`; 0 for no limit\n"+
			"(default 2m with -seeds and -why, otherwise 0)")
	f.StringVar(&o.net, "net", netAuto,
		"`network` of each run: host, private or auto. With private, each run has its own loopback,\n"+
			"so fixed ports do not collide. auto means host, except that -seeds and -check use private\n"+
			"if the program does not need the host's network")
	if err := f.Parse(args); err != nil {
		return nil, err
	}
	limited := false
	f.Visit(func(given *flag.Flag) { limited = limited || given.Name == "limit" })
	if !limited && (seeds != "" || o.why) {
		o.limit = searchLimit
	}
	o.program = f.Args()
	err := o.complete(seeds)
	if err != nil {
		fmt.Fprintf(to, "exactly: %v (see exactly -h)\n", err)
	}
	return o, err
}

func (o *config) complete(seeds string) error {
	switch {
	case len(o.program) == 0:
		return errors.New("no program to run")
	case o.net != netAuto && o.net != netPrivate && o.net != netHost:
		return fmt.Errorf("invalid -net %q: want auto, private or host", o.net)
	case o.limit < 0:
		return fmt.Errorf("invalid -limit %v: want a duration such as 30s, or 0", o.limit)
	case o.all && seeds == "":
		return errors.New("-all needs -seeds")
	}
	if o.why {
		o.orders = true
	}
	if seeds == "" {
		return nil
	}
	if o.check || o.why {
		return errors.New("-seeds cannot be combined with -check or -why: choose one seed with -seed")
	}
	from, to, ok := strings.Cut(seeds, "-")
	if !ok {
		to = from
	}
	var errs [2]error
	o.first, errs[0] = strconv.ParseUint(from, 10, 64)
	o.last, errs[1] = strconv.ParseUint(to, 10, 64)
	if errors.Join(errs[:]...) != nil || o.last < o.first || o.last == 0 {
		return fmt.Errorf("invalid -seeds %q: want FIRST-LAST, such as 1-500", seeds)
	}
	o.orders = true
	return nil
}

// on returns a copy of o that uses the network net if -net is auto. An explicit -net is kept.
func (o *config) on(net string) *config {
	c := *o
	if c.net == netAuto {
		c.net = net
	}
	return &c
}

// underGoTest reports whether this command was started by go test -exec, which always passes -test.paniconexit0 to the
// test binary.
func (o *config) underGoTest() bool { return slices.Contains(o.program, "-test.paniconexit0") }
