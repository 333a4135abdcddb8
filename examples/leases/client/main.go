// Client uses the lease service through its generated client. It takes and releases a lock again and again, and fails
// if a call took effect twice or was lost. It must be the service's only client.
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
	"time"

	leases "github.com/lockstep-raft/lockstep/examples/leases/fixed"
	"github.com/lockstep-raft/lockstep/examples/leases/fixed/client"
)

func main() {
	program := flag.String("program", "leases", "the name under which the service is installed")
	duration := flag.Duration("for", 5*time.Second, "how long to run")
	flag.Parse()
	log.SetFlags(0)
	c, err := client.New(client.Config{Program: *program})
	if err != nil {
		log.Fatal(err)
	}

	var last leases.Lease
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
func useLock(c *client.Client) (leases.Lease, error) {
	const lock, owner = "L", "alice"
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()

	lease, err := c.Acquire(ctx, lock, owner)
	if err != nil {
		return lease, fmt.Errorf("acquire: %w", err)
	}

	// The lease may expire at any time, for example during an election.
	if _, err := c.Renew(ctx, lock, owner); err != nil && !errors.Is(err, leases.ErrLost) {
		return lease, fmt.Errorf("renew: %w", err)
	}

	if err := c.Release(ctx, lock, owner); err != nil {
		return lease, fmt.Errorf("release: %w", err)
	}
	holder, err := c.Holder(ctx, lock)
	if err != nil {
		return lease, fmt.Errorf("read the holder: %w", err)
	}
	if holder != "" {
		return lease, fmt.Errorf("%q holds the lock after its release", holder)
	}
	return lease, nil
}
