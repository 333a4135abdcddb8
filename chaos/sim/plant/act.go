package plant

import (
	"fmt"
	"log/slog"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
)

// act records where and when a planted bug deviates from correct code. Each act is a line in the replicas' logs, which
// every run writes. Tests compare the point of no return with the acts; the search for it never reads them.
type act struct {
	replica int // 0: none in particular
	// entry and call are the log entry and the client's call that the bug mistreats; 0 for none.
	entry, call uint64
	// at is when it happened; zero means now.
	at time.Time
	// unsynced is how long a crash of the replica would lose the data that the bug left unsynced. It is zero for data
	// that is never synced: any crash would match then, so the verdict must name the write.
	unsynced time.Duration
}

// An act's line is actPrefix and then actFormat. Times are nanoseconds of the run.
const (
	actPrefix = "the planted bug acts: "
	actFormat = "at %d replica %d entry %d call %d unsynced %d"
)

// epoch is when every run begins: the clock of testing/synctest starts there.
var epoch = time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC)

func (a act) note() {
	if a.at.IsZero() {
		a.at = time.Now()
	}
	slog.Debug(fmt.Sprintf(actPrefix+actFormat, a.at.Sub(epoch), a.replica, a.entry, a.call, a.unsynced))
}

// actOn returns an act on the replica and entry of an event.
func actOn(e *history.Event) act { return act{replica: int(e.Node), entry: e.Index, call: e.Op} }
