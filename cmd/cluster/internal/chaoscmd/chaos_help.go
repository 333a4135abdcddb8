package chaoscmd

// chaosShortHelp is the output of `cluster chaos --help`: the everyday flags, on one screen.
const chaosShortHelp = "" +
	`Runs a cluster under a plan of faults: crashes, pauses, partitions, failing disks. Then it checks
that the replicas had the same state after every round, that Raft's guarantees held, and that your
program's properties hold: in a Go package, its methods named Invariant… and AtRest….

Usage:
  cluster chaos [flags] [-- COMMAND...]

Examples:
  cluster chaos --module ./locks                    one simulated run of your Go package
  cluster chaos --module ./locks --seeds 1-100      a hundred plans
  cluster chaos --real --seed 42 --duration 1m      real processes, with kill -9 and SIGSTOP
  cluster chaos --plan failing.plan --shrink        reduce a plan that fails
  cluster chaos --direct -- go test ./e2e           your own client, with the URLs in $LOCKSTEP_URL

What runs:
      --module [NAME=]PATH  your Go package, .wasm or .wat file (default: built-in programs)
      --call 'METHOD ARG'   an update for clients to call (repeatable; default: every method)
      --query 'METHOD ARG'  a query for clients to call (repeatable)
      --workload FILE       a JSON Lines file of messages, instead of --call and --query
      --data PATH           start from a copy of this backup file or data directory

Which faults:
      --seed N              generate the plan from this seed (default: a random one)
      --seeds FIRST-LAST    run a plan for each of these seeds
      --plan FILE           run this plan; "cluster chaos explain" lists the faults and checks
      --duration TIME       how long a generated plan injects faults
      --nodes N             number of replicas in a generated plan
      --real                run one process per replica (default: simulate, in virtual time)
      --shrink              search for a smaller plan that fails the same check

Output:
      --out DIR             directory for the report (default: a temporary one)
      --verbose             print the whole plan, the outcomes of calls and the evidence
      --json                print one JSON object per line

Exit codes: 0 all required checks passed, 1 a violation, 2 undecided (nothing failed, but not
everything could be checked), 3 usage error or the run could not be executed.

For all flags, such as --budget, --shard, --junit, --exact and --until: cluster help chaos
`
