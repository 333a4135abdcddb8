// Command busyclient takes new locks of the lease example from several goroutines, so that its generated client streams
// the calls. It fails if an update runs twice.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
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

	// The plan's faults are over after two seconds.
	for batch, began := 0, time.Now(); time.Since(began) < 3*time.Second || !hasStreamed(); batch++ {
		var callers sync.WaitGroup
		for caller := range 4 {
			callers.Go(func() {
				for i := range 10 {
					if _, err := c.Acquire(ctx, fmt.Sprint(batch, caller, i), "me"); err != nil {
						log.Fatalf("a new lock: %v", err)
					}
				}
			})
		}
		callers.Wait()
	}
	fmt.Println("streamed")
}

var streamedCalls = regexp.MustCompile(`(?m)^lockstep_requests_streamed_total\S* [1-9]`)

// hasStreamed reports whether a replica has run a call as a line of a stream.
func hasStreamed() bool {
	return slices.ContainsFunc(strings.Split(os.Getenv("LOCKSTEP_URL"), ","), func(url string) bool {
		response, err := http.Get(url + "/metrics")
		if err != nil {
			return false
		}
		defer response.Body.Close()
		metrics, _ := io.ReadAll(response.Body)
		return streamedCalls.Match(metrics)
	})
}
