package link

import (
	"errors"
	"net"
	"time"

	"github.com/hashicorp/raft"
)

// A leader asks the other members for their results of HTTP outcalls. As with notes, a connection carries one line of
// text each way. Unlike notes, only replicas that exchange Raft messages may use it.

// maxOutcallBytes bounds such a line.
const maxOutcallBytes = 8 << 20

// AnswerOutcalls sets the handler for peers' questions. Without a handler, they get no answer.
func (s *Layer) AnswerOutcalls(answer func(question []byte) []byte) { s.answerOutcalls.Store(&answer) }

// AskOutcalls sends a question to a peer and returns its answer.
func (s *Layer) AskOutcalls(id raft.ServerAddress, question []byte, timeout time.Duration) ([]byte, error) {
	conn, err := s.dial(id, purposeOutcalls, timeout)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	if err := errors.Join(conn.SetDeadline(time.Now().Add(timeout)), writeNote(conn, question)); err != nil {
		return nil, err
	}
	return readLine(conn, maxOutcallBytes)
}

// serveOutcalls answers a question. Errors are ignored: the sender reports the failed exchange.
func (s *Layer) serveOutcalls(conn net.Conn) {
	answer := s.answerOutcalls.Load()
	if answer == nil || conn.SetDeadline(time.Now().Add(s.cfg.Timeout)) != nil {
		return
	}
	if question, err := readNote(conn); err == nil {
		_ = writeNote(conn, (*answer)(question))
	}
}
