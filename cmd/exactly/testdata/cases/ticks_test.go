package cases

import (
	"testing"
	"time"
)

// Correct: a yardstick for the number of stops that a timer costs.
func TestTicks(t *testing.T) {
	c := time.Tick(time.Millisecond)
	for range 3000 {
		<-c
	}
}
