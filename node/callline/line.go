package callline

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"io"
	"net/http"
	"strconv"
)

const (
	// Prefix precedes a line's target in the path of its single request.
	Prefix = "/v2/json/"
	Path   = Prefix + "stream"
	// ContentType is that of a stream's response.
	ContentType = "text/x-lockstep-calls"

	// Header, with the value 1, asks whether the client may open a stream.
	Header = "Lockstep-Stream"
	// Window is the number of calls of a stream that run at a time. Further lines wait in the connection.
	Window = 256
	// MaxLineBytes bounds the line of a call.
	MaxLineBytes = 1 << 20
	// NotTaken is the status of a call that has not run because the stream takes no more. It can be sent again at once.
	NotTaken = http.StatusMisdirectedRequest
)

// absent stands for a header that is not there.
const absent = "-"

// IsStream reports whether a request is for a stream.
func IsStream(r *http.Request) bool { return r.Method == http.MethodPost && r.URL.Path == Path }

// IsOpened reports whether a response accepts the request for a stream.
func IsOpened(r *http.Response) bool {
	return r.StatusCode == http.StatusOK && r.Header.Get("Content-Type") == ContentType
}

// Offer tells a client that it may open a stream, if it has asked. The offer is an option of the connection, which an
// HTTP proxy does not pass on: it may buffer a stream, and its rules, limits and logs must see each call.
func Offer(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get(Header) == "1" {
		w.Header().Set("Connection", Header)
	}
}

var errCutOff = errors.New("the last line has no end")

// NewScanner returns a scanner for lines of up to limit bytes, which end with LF or CRLF. A last line without an end is
// an error: it may be cut off, and its invalid arguments would use up the call's sequence number.
func NewScanner(r io.Reader, limit int) *bufio.Scanner {
	lines := bufio.NewScanner(r)
	lines.Buffer(make([]byte, 32<<10), limit)
	lines.Split(func(data []byte, atEOF bool) (int, []byte, error) {
		n, line, _ := bufio.ScanLines(data, false)
		if n == 0 && atEOF && len(data) > 0 {
			return 0, nil, errCutOff
		}
		return n, line, nil
	})
	return lines
}

// Call is a line of a client.
type Call struct {
	// ID differs from those of the stream's other calls that have no outcome yet.
	ID uint64
	// IsCancel is set if the line has only the ID of a call for which the client has stopped waiting.
	IsCancel bool

	// Target is a URL relative to Prefix, such as bank/update/Deposit?exact=1.
	Target            string
	Session, Sequence uint64
	Identity          string
	Args              []byte
}

var errInvalidCall = errors.New("invalid line: want ID TARGET SESSION SEQUENCE IDENTITY ARGUMENTS, or ID cancel")

// ParseCall parses a line without its end. The result does not refer to the line.
func ParseCall(line []byte) (Call, error) {
	f := fields{rest: line}
	c := Call{ID: f.number(), Target: f.text()}
	if c.Target == "cancel" && len(f.rest) == 0 && !f.isInvalid {
		return Call{ID: c.ID, IsCancel: true}, nil
	}

	c.Session = f.number()
	c.Sequence = f.number()
	c.Identity = f.header()
	if f.isInvalid {
		return Call{}, errInvalidCall
	}
	c.Args = bytes.Clone(f.rest)
	return c, nil
}

// Append appends the line, with its end. Args must have no line break.
func (c *Call) Append(b []byte) []byte {
	b = strconv.AppendUint(b, c.ID, 10)
	if c.IsCancel {
		return append(b, " cancel\n"...)
	}
	b = append(b, " "+c.Target+" "+strconv.FormatUint(c.Session, 10)+" "+strconv.FormatUint(c.Sequence, 10)+" "+
		cmp.Or(c.Identity, absent)+" "...)
	return append(append(b, c.Args...), '\n')
}

// Outcome is a line of a replica.
type Outcome struct {
	ID     uint64
	Status int
	// Called is the value of the header Lockstep-Called.
	Called string
	// Body is JSON.
	Body []byte
}

// ParseOutcome parses a line without its end. It reports false for any other line, such as the last of a stream that
// the replica ends. Body refers to the line.
func ParseOutcome(line []byte) (Outcome, bool) {
	f := fields{rest: line}
	o := Outcome{ID: f.number(), Status: int(f.number()), Called: f.header()}
	o.Body = f.rest
	return o, !f.isInvalid
}

// Append appends the line, with its end. A line break in Body becomes a space, which is the same to JSON.
func (o *Outcome) Append(b []byte) []byte {
	b = append(strconv.AppendUint(b, o.ID, 10), ' ')
	b = append(strconv.AppendInt(b, int64(o.Status), 10), ' ')
	b = append(append(b, cmp.Or(o.Called, absent)...), ' ')

	for part := range bytes.SplitSeq(bytes.TrimSuffix(o.Body, []byte("\n")), []byte("\n")) {
		b = append(append(b, part...), ' ')
	}
	b[len(b)-1] = '\n'
	return b
}

// IsEnd reports whether a line is the last of a stream that the replica ends. Calls without an outcome have not run.
func IsEnd(line []byte) bool { return bytes.HasPrefix(line, []byte(`{"end":`)) }

// fields reads the words at the start of a line.
type fields struct {
	rest      []byte
	isInvalid bool // a word was missing, or no number
}

func (f *fields) next() (word []byte) {
	word, f.rest, _ = bytes.Cut(f.rest, []byte(" "))
	f.isInvalid = f.isInvalid || len(word) == 0
	return word
}

func (f *fields) text() string { return string(f.next()) }

func (f *fields) header() string {
	if word := f.next(); string(word) != absent {
		return string(word)
	}
	return ""
}

func (f *fields) number() uint64 {
	n, err := strconv.ParseUint(string(f.next()), 10, 64)
	f.isInvalid = f.isInvalid || err != nil
	return n
}
