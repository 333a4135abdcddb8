// Command watchclient takes locks of the lease example, and waits by a watch until each lease has ended. Another watch
// is still waiting when it exits.
package main

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/lockstep-raft/lockstep/examples/leases/fixed/client"
)

func main() {
	c, err := client.New(client.Config{Program: "leases"})
	if err != nil {
		log.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	go func() {
		for range c.WatchHolder(ctx, "unused") {
		}
	}()

	for turn := range 5 {
		if _, err := c.Acquire(ctx, "lock", fmt.Sprint("owner", turn)); err != nil {
			log.Fatal(err)
		}
		for holder, err := range c.WatchHolder(ctx, "lock") {
			if err != nil {
				log.Fatal(err)
			}
			if holder == "" {
				break
			}
		}
	}
}
