package machine

import (
	"bytes"
	"reflect"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/sources"
)

// delivery is an entry that the machine has got, and may still hold.
type delivery struct {
	log *raft.Log
	// data is the first log.Data, and original a copy that the machine has never seen.
	data, original []byte
}

// deliver returns the entries of a request as raft.Logs, and remembers them.
func (in *instance) deliver(r *protocol.Request) (logs []*raft.Log) {
	for _, e := range r.Entries {
		e.AppendedAt = appendedAt(e.AppendedAt, r.View, len(in.delivered))
		l := logOf(e)
		logs = append(logs, l)
		if !r.IsReal {
			in.delivered = append(in.delivered, delivery{log: l, data: l.Data, original: e.Data})
		}
	}
	return logs
}

func logOf(e protocol.Entry) *raft.Log {
	l := &raft.Log{Index: e.Index, Term: e.Term, Type: raft.LogCommand, Data: bytes.Clone(e.Data)}
	if e.Members != nil {
		l.Type = raft.LogConfiguration
	}

	setIfPresent := func(name string, value any) {
		if field := reflect.ValueOf(l).Elem().FieldByName(name); field.IsValid() {
			field.Set(reflect.ValueOf(value))
		}
	}
	setIfPresent("Extensions", e.Extensions)
	setIfPresent("AppendedAt", e.AppendedAt)
	return l
}

// appendedAt returns the time of a machine's nth entry in a view.
//
// The two readings of a real clock drift apart by nanoseconds. Here both gain on the given times, so a comparison with
// a deadline or a rounded duration is the same in both views, and only an exact duration differs.
func appendedAt(t time.Time, view protocol.View, n int) time.Time {
	const east = 13*time.Hour + 30*time.Minute
	drift := time.Duration(n)
	switch view {
	case protocol.OfFollower:
		return t.Add(2 * drift).Local() // as raft decodes it in the leader's zone
	case protocol.OfLeader:
		return sources.WithMonotonic(t.Add(2*drift), -drift)
	case protocol.OfLeaderInEast:
		return t.In(time.FixedZone("", int(east.Seconds())))
	}
	return t
}

// isChanged reports whether the machine has changed the entry's Data. Another slice in the field counts too: the
// leader's machine gets the same *raft.Log as its log store.
func (d delivery) isChanged() bool {
	return !bytes.Equal(d.data, d.original) || !bytes.Equal(d.log.Data, d.original)
}
