// Client uses the lease service over HTTP, with only the standard library. It takes and releases a lock again and
// again, and fails if a call took effect twice or was lost. It must be the service's only client.
//
// Usage:
//
//	LOCKSTEP_URL=http://127.0.0.1:8001,http://127.0.0.1:8002 client [-program NAME] [-for TIME]
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"strings"
	"time"
)

// Lease has the fields of the service's Lease. A client may also import that type: both sides use encoding/json.
type Lease struct {
	Owner string
	Token uint64
	Until time.Time
}

func main() {
	program := flag.String("program", "leases", "the name under which the service is installed")
	duration := flag.Duration("for", 5*time.Second, "how long to run")
	flag.Parse()
	log.SetFlags(0)
	urls := os.Getenv("LOCKSTEP_URL")
	if urls == "" {
		log.Fatal("set LOCKSTEP_URL to the URLs of the replicas, separated by commas")
	}
	c := &Client{URLs: strings.Split(urls, ","), Program: *program, Token: os.Getenv("LOCKSTEP_TOKEN")}

	var last Lease
	grants := 0
	for start := time.Now(); grants == 0 || time.Since(start) < *duration; grants++ {
		lease, err := useLock(c)
		if err != nil {
			log.Fatal(err)
		}
		// Each grant takes one token, so a gap is an Acquire that ran twice, and a repeat is one that was lost.
		if grants > 0 && lease.Token != last.Token+1 {
			log.Fatalf("token %d follows token %d", lease.Token, last.Token)
		}
		last = lease
	}
	fmt.Printf("%d leases, each granted exactly once\n", grants)
}

// useLock acquires, renews and releases the lock.
func useLock(c *Client) (Lease, error) {
	const lock, owner = "L", "alice"
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()

	var lease Lease
	if err := c.Update(ctx, &lease, "Acquire", lock, owner); err != nil {
		return lease, fmt.Errorf("acquire: %w", err)
	}

	// The lease may expire at any time, for example during an election. Renew then returns an error.
	err := c.Update(ctx, nil, "Renew", lock, owner)
	var failure *CallError
	expired := errors.As(err, &failure) && failure.Outcome == "error"
	if err != nil && !expired {
		return lease, fmt.Errorf("renew: %w", err)
	}

	if err := c.Update(ctx, nil, "Release", lock, owner); err != nil {
		return lease, fmt.Errorf("release: %w", err)
	}
	var holder string
	if err := c.Query(ctx, &holder, "Holder", lock); err != nil {
		return lease, fmt.Errorf("read the holder: %w", err)
	}
	if holder != "" {
		return lease, fmt.Errorf("%q holds the lock after its release", holder)
	}
	return lease, nil
}
