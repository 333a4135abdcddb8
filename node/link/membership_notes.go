package link

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
	"time"

	"github.com/hashicorp/raft"
)

// Two replicas with the same cluster name can exchange notes even if they exchange no Raft messages. That is how a new
// member learns about its cluster. A note is one line of text, sent in frames. The dialler sends first.

// maxNoteBytes bounds a note.
const maxNoteBytes = 64 << 10

// Note is a message that replicas exchange outside Raft: one line of text, without the newline, and its sender.
type Note struct {
	From *Hello
	Text []byte
}

// TakeNotes sets the handler that answers the notes, messages outside Raft, which peers send with Swap. Without a
// handler, notes get no answer.
func (s *Layer) TakeNotes(answer func(Note) []byte) { s.answerNote.Store(&answer) }

// Swap sends a note, which is one line of text outside Raft, to a peer and returns the note that the peer answers with.
//
// A node closes its connections once, when it learns the cluster identity (see Renew). It must not appear unreachable
// then, or a leader would miss that it is joining. Swap therefore retries an interrupted exchange once.
func (s *Layer) Swap(id raft.ServerAddress, text []byte, timeout time.Duration) (Note, error) {
	note, err := s.swap(id, text, timeout)
	for _, cut := range []error{io.EOF, io.ErrUnexpectedEOF, net.ErrClosed, syscall.ECONNRESET, syscall.EPIPE} {
		if errors.Is(err, cut) {
			return s.swap(id, text, timeout)
		}
	}
	return note, err
}

func (s *Layer) swap(id raft.ServerAddress, text []byte, timeout time.Duration) (Note, error) {
	conn, hello, err := s.dialAndHandshake(id, purposeNote, timeout)
	if err != nil {
		return Note{}, err
	}
	defer conn.Close()
	framed := newFramedConn(conn, string(id))
	if err := errors.Join(conn.SetDeadline(time.Now().Add(timeout)), writeNote(framed, text)); err != nil {
		return Note{}, err
	}
	text, err = readNote(framed)
	return Note{hello, text}, err
}

// answeredNote is like answered for a connection for notes. Of all mismatches, only a peer's age prevents those.
func answeredNote(known *Acquaintances, id string, said handshakeResponse) error {
	switch {
	case said.refusal != "":
		return &RefusedError{Peer: id, Reason: said.refusal}
	case said.hello.Rules < OldestRules:
		return answered(known, id, said)
	}
	return nil
}

// serveNote answers a note. Errors are ignored: the sender reports the failed exchange.
func (s *Layer) serveNote(from *Hello, conn net.Conn) {
	answer := s.answerNote.Load()
	if answer == nil || conn.SetDeadline(time.Now().Add(s.cfg.Timeout)) != nil {
		return
	}
	if text, err := readNote(conn); err == nil {
		_ = writeNote(conn, (*answer)(Note{from, text}))
	}
}

func writeNote(w io.Writer, text []byte) error {
	_, err := fmt.Fprintf(w, "%s\n", text)
	return err
}

func readNote(r io.Reader) ([]byte, error) { return readLine(r, maxNoteBytes) }

func readLine(r io.Reader, maxBytes int64) ([]byte, error) {
	line, err := bufio.NewReader(io.LimitReader(r, maxBytes)).ReadBytes('\n')
	if err != nil {
		return nil, fmt.Errorf("read a note: %w", err)
	}
	return line[:len(line)-1], nil
}
