package node

import (
	"encoding/binary"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
)

// commitRoundAt commits an empty round on a cluster of one replica, as if its clock showed the given time.
func (c *cluster) commitRoundAt(clock time.Time) {
	c.t.Helper()
	data, err := (&fsm.Round{Time: clock.UnixNano()}).Encode()
	if err == nil {
		err = c.nodes[0].current().raft.Apply(data, time.Minute).Error()
	}
	if err != nil {
		c.t.Fatal(err)
	}
}

// The clock was a year ahead for one round. Agents work, and every kind of certificate has the corrected time.
func TestICAfterAClockJump(t *testing.T) {
	c := startCluster(t, 1, nil)
	c.installProbe(c.client())
	u, began := c.user(0, alice), time.Now()
	first := u.request(envelope.Call, "increment")
	c.want(u.send(first), counted(1))
	timeOf := func(certificate []byte) string {
		value, _ := u.verify(certificate).Lookup("time")
		return string(value)
	}
	for name, certifiedTime := range map[string]func() string{
		"call":       func() string { return timeOf(u.post(u.request(envelope.Call, "controller")).Certificate) },
		"read_state": func() string { return strings.TrimPrefix(u.read("time"), "found ") },
		"data":       func() string { return timeOf(u.post(u.request(envelope.Query, "certificate")).Reply.Arg) },
	} {
		c.commitRoundAt(began.AddDate(1, 0, 0))
		c.eventually("the corrected time in the certificate of kind "+name, func() bool {
			got, _ := binary.Uvarint([]byte(certifiedTime()))
			return time.Unix(0, int64(got)).Sub(began).Abs() < time.Hour
		})
	}
	c.want(u.send(first), counted(1))
	c.want(u.call("increment"), counted(2))
	if warning := c.nodes[0].Status().ClockWarning; !strings.HasSuffix(warning, "timers wait") {
		t.Errorf("the status warns: %s", warning)
	}

	// After a longer time ahead, the first request is forgotten.
	for minute := range 8 {
		c.commitRoundAt(began.AddDate(1, 0, 0).Add(time.Duration(minute) * time.Minute))
	}
	c.want(u.send(first), "400", "may have run before")
	c.want(c.nodes[0].Status().ClockWarning, "", "agents' calls that expire between")
	c.want(u.query("count"), counted(2))
}

func TestStatusNamesRefusedAgentsAfterAShortJump(t *testing.T) {
	c := startCluster(t, 1, nil)
	c.installProbe(c.client())
	ahead := time.Now().Add(4 * time.Minute)
	c.commitRoundAt(ahead)
	c.want(c.nodes[0].Status().ClockWarning, "", "agents' calls that expire before "+ahead.UTC().Format("2006-01-02T15:04"))
}
