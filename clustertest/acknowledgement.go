package clustertest

import (
	"bytes"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
)

// checkAcknowledgement fails the run unless the log has an update whose result the attempt has got, with that result.
// The model judges only the log, so it cannot see what the handlers and their forwarding make of a call.
func (a *attempt) checkAcknowledgement(got *fsm.Result) {
	e, t := a.from.service.run, &a.target
	if t.session == 0 || !ran(got.Status) {
		return
	}
	var logged *entry
	e.service.timeline.update(a.record, func(x *exchange) { logged = x.ran })

	var defect string
	switch {
	case e.journal.lacks(t.session, t.sequence):
		defect = "but its session has not run it"
	case logged != nil && differInJSON(got.Reply, logged.result.Reply):
		defect = "but the log has " + t.method.showResult(&logged.result)
	default:
		return
	}
	e.fail(&failure{Check: checkTest, Key: "acknowledgement", Text: "a defect of the cluster: " + a.from.label +
		" got " + a.record.call() + " → " + t.method.showResult(got) + ", " + defect})
}

// differInJSON reports whether two replies both have a result in JSON, and not the same one.
func differInJSON(a, b []byte) bool {
	x, xIsJSON := codec.ParseJSONReply(a)
	y, yIsJSON := codec.ParseJSONReply(b)
	return xIsJSON && yIsJSON && (x.Failed != y.Failed || (!x.Failed && !bytes.Equal(x.Text, y.Text)))
}
