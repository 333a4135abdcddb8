package clustertest

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/simhttp"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
)

// response is what the caller of an attempt has got. The zero value is nothing yet.
type response struct {
	// result is set if the replicas have decided on a call. Otherwise text is the status and the body, or else failure
	// is the reason why there is none.
	result        *fsm.Result
	text, failure string
	// succeeded is set for a reply of the method, even with its own error, and else for a status below 400.
	succeeded bool
	// isUnchanged is set for a poll whose wait has ended without a new answer.
	isUnchanged bool
}

// finish records the end of an attempt. body is nil if it is streamed, and r is nil if err is not.
func (a *attempt) finish(r *http.Response, body []byte, err error) {
	c, s, t := a.from, a.from.service, &a.target
	if a.record == nil || s.run.ctx.Err() != nil {
		return
	}

	var got response
	switch {
	case c.isDead():
		got.failure = "the caller crashed"
	case err != nil:
		got.failure = describeNetError(err)
	default:
		got = responseOf(t, r, body)
	}
	s.timeline.finish(a.record, got)

	if got.result != nil {
		s.run.countAnswer(t.method, got.result)
		a.checkAcknowledgement(got.result)
	}
	isAnswer := got.succeeded && !t.opensSession
	s.update(func() {
		if isAnswer {
			s.result.Answered++
		}
		if t.process != nil && isAnswer {
			s.served++
		} else if t.process != nil {
			s.lastFailure = t.line + " → " + got.text + got.failure
		}
	})

	if isAnswer {
		s.reached(c.Name)
	}
	if isAnswer && t.process != nil {
		s.reached(t.process.name)
	}
}

// answerOptions has the options for a replica's response, whose result is the program's own JSON.
var answerOptions = json.JoinOptions(json.MatchCaseInsensitiveNames(true), jsontext.AllowInvalidUTF8(true),
	jsontext.AllowDuplicateNames(true))

func responseOf(t *target, r *http.Response, body []byte) response {
	// Only the answers to calls in JSON have the first three fields, and only those to calls with bytes the last two.
	var answer struct {
		Outcome, Error string
		Result         jsontext.Value
		Status         fsm.Status
		Round          fsm.RoundNumber
		Reply          []byte
		Text           string
	}
	isReplicas := t.replica != 0 && json.Unmarshal(body, &answer, answerOptions) == nil

	if isReplicas && answer.Outcome == "unchanged" {
		return response{isUnchanged: true}
	}
	if isReplicas && t.method != nil && answer.Status != 0 {
		result := &fsm.Result{Status: answer.Status, Round: answer.Round, Reply: answer.Reply, Text: answer.Text}
		switch answer.Outcome {
		case "ok":
			result.Reply = codec.JSONReply{Text: answer.Result}.Append(nil)
		case "error":
			result.Reply = codec.JSONReply{Text: []byte(answer.Error), Failed: true}.Append(nil)
		default:
			result.Text += answer.Error
		}
		return response{result: result, succeeded: errorOf(result) == nil}
	}

	text := strings.TrimSpace(string(body))
	switch {
	case isReplicas && answer.Error != "":
		text = answer.Outcome + ": " + answer.Error
	case body == nil:
		text = "(a stream)"
	}
	return response{text: strings.TrimSpace(fmt.Sprint(r.StatusCode, " ", shorten(text))),
		succeeded: r.StatusCode < http.StatusBadRequest}
}

func describeNetError(err error) string {
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return "timed out"
	case errors.Is(err, context.Canceled):
		return "gave up"
	case errors.Is(err, simhttp.ErrRefused):
		return "connection refused"
	case errors.Is(err, simhttp.ErrReset):
		return "connection reset"
	case errors.As(err, new(*net.DNSError)):
		return "no such host"
	}
	return shorten(err.Error())
}

// noteChunk adds a part of a streamed body to the report.
func (a *attempt) noteChunk(verb string, data []byte) {
	if len(data) > 0 {
		text := shorten(string(data))
		a.from.service.run.journal.noteLog(a.from.label, fmt.Sprintf("%s %s %q", a.target.line, verb, text))
	}
}

// noteEnd adds the end of a streamed response to the report.
func (a *attempt) noteEnd(err error) {
	text := a.target.line + " ends"
	if err != io.EOF {
		text += ": " + describeNetError(err)
	}
	a.from.service.run.journal.note(a.from.label, text)
}
