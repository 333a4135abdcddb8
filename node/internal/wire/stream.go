package wire

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/connbuffer"
	"github.com/lockstep-raft/lockstep/node/callline"
)

// POST /v1/messages is a full-duplex stream of JSON lines: messages in, and outcomes out in order of completion.
const (
	StreamPath = "/v1/messages"
	StreamType = "application/x-ndjson"
	// MaxLineBytes bounds a message's line.
	MaxLineBytes = callline.MaxLineBytes
	// StreamWindow and StreamWindowBytes bound the messages of a stream that have no outcome yet. Further lines wait
	// in the connection.
	StreamWindow      = 1024
	StreamWindowBytes = 4 << 20
	// StreamBuffer is how much of a stream is read at a time.
	StreamBuffer = 64 << 10
	// UsualLineBytes is the size of a buffer in which most lines can be encoded without an allocation.
	UsualLineBytes = 1024
)

// StreamTypeOf returns the content type of the stream at a path, which is StreamPath or callline.Path.
func StreamTypeOf(path string) string {
	if path == callline.Path {
		return callline.ContentType
	}
	return StreamType
}

// MessageLine is an update or a query in a stream.
type MessageLine struct {
	// ID is echoed in the outcome. It defaults to the line number.
	ID       uint64 `json:"id"`
	Canister string `json:"canister"`
	Method   string `json:"method"`
	// Arg is the argument in base64, Text the same as text.
	Arg   []byte `json:"arg,omitempty"`
	Text  string `json:"text,omitempty"`
	Query bool   `json:"query,omitempty"`
	// These fields correspond to the headers of a single request.
	Session  uint64 `json:"session,omitempty"`
	Sequence uint64 `json:"sequence,omitempty"`
	Caller   string `json:"caller,omitempty"`
	Timeout  string `json:"timeout,omitempty"`
}

// OutcomeLine is the response to one message in a stream. It has the body that a single request would get, and Code is
// that request's HTTP status.
type OutcomeLine struct {
	ID   uint64 `json:"id"`
	Code int    `json:"code"`
	*Response
	// Called is set if a single request would get the mark CalledNow.
	Called  bool    `json:"called,omitempty"`
	Error   string  `json:"error,omitempty"`
	Outcome Outcome `json:"outcome,omitempty"`
}

// EndLine is the last line of a stream that the node closes before the client does. Messages that have no outcome by
// then did not run.
type EndLine struct {
	End string `json:"end"`
}

// JSONLine encodes a MessageLine, OutcomeLine or EndLine, with a newline. The AppendJSON methods are faster.
func JSONLine(line any) []byte {
	text, _ := json.Marshal(line) // their fields can be encoded
	return append(text, '\n')
}

// ScanLines returns a scanner for lines of up to limit bytes that end with LF or CRLF. It skips empty lines and
// leading white space.
func ScanLines(r io.Reader, limit int) *bufio.Scanner {
	lines := bufio.NewScanner(r)
	lines.Buffer(make([]byte, StreamBuffer), limit)
	lines.Split(func(data []byte, atEOF bool) (int, []byte, error) {
		rest := bytes.TrimLeft(data, " \t\r\n")
		skipped := len(data) - len(rest)

		line, _, isEnded := bytes.Cut(rest, []byte("\n"))
		if len(line) == 0 || (!isEnded && !atEOF) {
			return skipped, nil, nil
		}
		return skipped + len(line), bytes.TrimSuffix(line, []byte("\r")), nil
	})
	return lines
}

// Decode parses and validates one JSON line into m. Fields that the line omits keep their current values in m.
func (m *MessageLine) Decode(line []byte) error {
	if !m.decodeUsual(line) {
		if err := m.decodeAny(line); err != nil {
			return err
		}
	}
	switch {
	case m.Text != "" && len(m.Arg) > 0:
		return BadRequest("the line has both arg and text: use one")
	case strings.ContainsRune(m.Text, utf8.RuneError):
		// The JSON decoder substitutes U+FFFD for invalid UTF-8 and for unpaired surrogates.
		return BadRequest("text is not UTF-8, or holds U+FFFD: send such bytes as arg, in base64")
	case m.Session == 0 && m.Sequence != 0:
		return BadRequest("sequence is set without session")
	}
	return nil
}

// decodeAny parses a line of any layout.
func (m *MessageLine) decodeAny(line []byte) error {
	line = bytes.TrimPrefix(line, []byte("\ufeff"))
	decoder := json.NewDecoder(bytes.NewReader(line))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(m); err != nil {
		return BadRequest(`the line is not a message such as {"canister":"kv","method":"put","text":"a=1"}: %w`, err)
	}
	if len(bytes.TrimSpace(line[decoder.InputOffset():])) > 0 {
		return BadRequest("the line continues after its message: put each message on its own line")
	}
	return nil
}

// Message converts the line to an update message, and returns it with its timeout. usual is the default timeout, and
// argBytes the largest argument allowed.
func (m *MessageLine) Message(usual time.Duration, argBytes uint64) (msg fsm.Message, limit time.Duration, err error) {
	msg = fsm.Message{
		Kind:     fsm.KindUpdate,
		Canister: m.Canister,
		Method:   m.Method,
		Arg:      append(m.Arg, m.Text...),
		Session:  fsm.SessionID(m.Session),
		Sequence: m.Sequence,
	}
	if uint64(len(msg.Arg)) > argBytes {
		return msg, 0, &StatusError{http.StatusRequestEntityTooLarge,
			fmt.Errorf("the argument has %d bytes, at most %d are allowed", len(msg.Arg), argBytes)}
	}
	if m.Caller != "" {
		if msg.Caller, err = fsm.ParseCaller(m.Caller); err != nil {
			return msg, 0, BadRequest("caller: %w", err)
		}
	}
	// An invalid query is passed on, and the state machine refuses it.
	if err := msg.Validate(); err != nil && !m.Query {
		return msg, 0, BadRequest("%w", err)
	}
	limit, err = ParseTimeout("timeout", m.Timeout, usual)
	return msg, limit, err
}

// OpenStream sends the header of a request for a stream, and waits for the response header. The caller then writes
// messages to lines and reads their results from outcomes. Canceling the request's context closes the stream.
func OpenStream(client *http.Client, r *http.Request) (lines *connbuffer.Buffer, outcomes io.ReadCloser, err error) {
	box := connbuffer.New()
	context.AfterFunc(r.Context(), func() { _ = box.Close() })
	// End the request body if no response header arrives in time: net/http reports a broken connection only after the
	// body has ended.
	late := time.AfterFunc(HeadTimeout, func() { _ = box.Close() })
	defer late.Stop()
	r.Body, r.GetBody, r.ContentLength, r.Close = box, nil, -1, true
	r.Header.Set("Content-Type", StreamTypeOf(r.URL.Path))
	response, err := SendRequest(client, r)
	if err != nil {
		return nil, nil, err
	}
	if response.StatusCode != http.StatusOK || response.Header.Get("Content-Type") != StreamTypeOf(r.URL.Path) {
		_ = response.Body.Close()
		return nil, nil, fmt.Errorf("it opens no stream: HTTP status %d", response.StatusCode)
	}
	return box, response.Body, nil
}
