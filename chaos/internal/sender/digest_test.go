package sender

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsm"
)

// Two known digests of one message must be equal, so a digest of the shortened text would accuse a correct cluster.
func TestDigestOfAShortenedRejectIsUnknown(t *testing.T) {
	text := strings.Repeat("x", 2000)
	first := Digest(fsm.StatusRejected, nil, text)
	retry := Digest(fsm.StatusRejected, nil, fsm.ShortenForRetry(text, 1000))
	if first == 0 || retry != 0 {
		t.Errorf("digests %s and %s, want only the retry's to be 0", first, retry)
	}
}
