package wire

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"math"
	"strconv"
)

// encoding/json would take about a third of the CPU time of a query in a stream. So messages and successful outcomes
// are encoded here, to the same bytes. Lines of exactly that layout are also decoded here, and all others by
// encoding/json. FuzzLineEncoding and FuzzLineDecoding compare the two.

// AppendJSON appends the line and a newline to b.
func (m *MessageLine) AppendJSON(b []byte) []byte {
	b = strconv.AppendUint(append(b, `{"id":`...), m.ID, 10)
	b = appendString(append(b, `,"canister":`...), m.Canister)
	b = appendString(append(b, `,"method":`...), m.Method)
	if len(m.Arg) > 0 {
		b = appendBase64(append(b, `,"arg":`...), m.Arg)
	}
	if m.Text != "" {
		b = appendString(append(b, `,"text":`...), m.Text)
	}
	if m.Query {
		b = append(b, `,"query":true`...)
	}
	if m.Session != 0 {
		b = strconv.AppendUint(append(b, `,"session":`...), m.Session, 10)
	}
	if m.Sequence != 0 {
		b = strconv.AppendUint(append(b, `,"sequence":`...), m.Sequence, 10)
	}
	if m.Caller != "" {
		b = appendString(append(b, `,"caller":`...), m.Caller)
	}
	if m.Timeout != "" {
		b = appendString(append(b, `,"timeout":`...), m.Timeout)
	}
	return append(b, "}\n"...)
}

// decodeUsual decodes a line that has the field order of AppendJSON and no white space. For any other line it returns
// false and leaves m unchanged.
func (m *MessageLine) decodeUsual(line []byte) bool {
	r, out := lineReader{rest: line}, *m
	if r.skip(`{"id":`) {
		out.ID = r.number(math.MaxUint64)
		r.expect(`,"canister":`)
	} else {
		r.expect(`{"canister":`)
	}
	out.Canister = string(r.text())
	out.Method = string(r.expect(`,"method":`).text())
	if r.skip(`,"arg":`) {
		out.Arg = r.base64()
	}
	if r.skip(`,"text":`) {
		out.Text = string(r.text())
	}
	if r.skip(`,"query":true`) {
		out.Query = true
	}
	if r.skip(`,"session":`) {
		out.Session = r.number(math.MaxUint64)
	}
	if r.skip(`,"sequence":`) {
		out.Sequence = r.number(math.MaxUint64)
	}
	if r.skip(`,"caller":`) {
		out.Caller = string(r.text())
	}
	if r.skip(`,"timeout":`) {
		out.Timeout = string(r.text())
	}
	if !r.ends() {
		return false
	}
	*m = out
	return true
}

// AppendJSON appends the line and a newline to b.
func (o *OutcomeLine) AppendJSON(b []byte) []byte {
	r := o.Response
	if r == nil || r.Reply == nil || r.Session != 0 || r.Warning != "" || r.Warnings != nil || r.IsRandom ||
		o.Error != "" || o.Outcome != 0 {
		return append(b, JSONLine(*o)...)
	}
	b = strconv.AppendUint(append(b, `{"id":`...), o.ID, 10)
	b = strconv.AppendInt(append(b, `,"code":`...), int64(o.Code), 10)
	b = appendString(append(b, `,"status":`...), r.Status.String())
	b = appendBase64(append(b, `,"reply":`...), r.Reply)
	b = appendString(append(b, `,"reply_text":`...), r.ReplyText)
	b = strconv.AppendUint(append(b, `,"reject_code":`...), uint64(r.RejectCode), 10)
	b = appendString(append(b, `,"text":`...), r.Text)
	b = strconv.AppendUint(append(b, `,"fuel":`...), r.Fuel, 10)
	b = strconv.AppendUint(append(b, `,"round":`...), r.Round, 10)
	b = strconv.AppendUint(append(b, `,"index":`...), r.Index, 10)
	b = appendString(append(b, `,"root":`...), r.Root)
	b = strconv.AppendInt(append(b, `,"time":`...), r.Time, 10)
	b = appendString(append(b, `,"node":`...), r.Node)
	if o.Called {
		b = append(b, `,"called":true`...)
	}
	return append(b, "}\n"...)
}

// DecodeOutcome decodes a line of a stream's response, which is either an outcome or the end.
func DecodeOutcome(line []byte) (OutcomeLine, EndLine, error) {
	if o, usual := decodeUsualOutcome(line); usual {
		return o, EndLine{}, nil
	}
	var either struct {
		OutcomeLine
		EndLine
	}
	err := json.Unmarshal(line, &either)
	return either.OutcomeLine, either.EndLine, err
}

// decodeUsualOutcome decodes a successful outcome with the layout of AppendJSON. It returns false for any other line.
func decodeUsualOutcome(line []byte) (OutcomeLine, bool) {
	r, o := lineReader{rest: line}, OutcomeLine{Response: new(Response)}
	o.ID = r.expect(`{"id":`).number(math.MaxUint64)
	o.Code = int(r.expect(`,"code":`).number(math.MaxInt))
	if status := r.expect(`,"status":`).text(); r.failed || o.Status.UnmarshalText(status) != nil {
		return o, false
	}
	o.Reply = r.expect(`,"reply":`).base64()
	o.ReplyText = string(r.expect(`,"reply_text":`).text())
	o.RejectCode = uint32(r.expect(`,"reject_code":`).number(math.MaxUint32))
	o.Text = string(r.expect(`,"text":`).text())
	o.Fuel = r.expect(`,"fuel":`).number(math.MaxUint64)
	o.Round = r.expect(`,"round":`).number(math.MaxUint64)
	o.Index = r.expect(`,"index":`).number(math.MaxUint64)
	o.Root = string(r.expect(`,"root":`).text())
	o.Time = int64(r.expect(`,"time":`).number(math.MaxInt64))
	o.Node = string(r.expect(`,"node":`).text())
	o.Called = r.skip(`,"called":true`)
	return o, r.ends()
}

// unescaped holds the ASCII characters that encoding/json does not escape.
var unescaped = func() (set [256]bool) {
	for c := byte(' '); c <= '~'; c++ {
		set[c] = c != '"' && c != '\\' && c != '<' && c != '>' && c != '&'
	}
	return set
}()

// unescapedPrefix returns the number of leading bytes of s that are in unescaped.
func unescapedPrefix[S string | []byte](s S) (n int) {
	for n < len(s) && unescaped[s[n]] {
		n++
	}
	return n
}

func appendString(b []byte, s string) []byte {
	if unescapedPrefix(s) < len(s) {
		quoted, _ := json.Marshal(s) // a string always encodes
		return append(b, quoted...)
	}
	return append(append(append(b, '"'), s...), '"')
}

func appendBase64(b, data []byte) []byte {
	return append(base64.StdEncoding.AppendEncode(append(b, '"'), data), '"')
}

// lineReader consumes the tokens of a JSON line. After the first unexpected token, failed is set and rest is empty.
type lineReader struct {
	rest   []byte
	failed bool
}

func (r *lineReader) fail() { r.rest, r.failed = nil, true }

// skip consumes the literal if it comes next, and reports whether it did.
func (r *lineReader) skip(literal string) bool {
	found := len(r.rest) >= len(literal) && string(r.rest[:len(literal)]) == literal
	if found {
		r.rest = r.rest[len(literal):]
	}
	return found
}

// expect consumes the literal, which must come next.
func (r *lineReader) expect(literal string) *lineReader {
	if !r.skip(literal) {
		r.fail()
	}
	return r
}

// ends reports whether all tokens were as expected, and only the closing brace is left.
func (r *lineReader) ends() bool { return string(r.rest) == "}" }

// number consumes an integer from 0 to limit.
func (r *lineReader) number(limit uint64) uint64 {
	n := 0
	for n < len(r.rest) && '0' <= r.rest[n] && r.rest[n] <= '9' {
		n++
	}
	value, err := strconv.ParseUint(string(r.rest[:n]), 10, 64)
	if err != nil || value > limit || n > 1 && r.rest[0] == '0' {
		r.fail()
		return 0
	}
	r.rest = r.rest[n:]
	return value
}

// text consumes a string and returns its value, which may point into the line.
func (r *lineReader) text() []byte {
	quoted := r.rest
	body := r.expect(`"`).rest
	n := unescapedPrefix(body)
	if r.rest = body[n:]; r.skip(`"`) {
		return body[:n]
	}
	for ; n < len(body) && body[n] != '"'; n++ {
		if body[n] == '\\' {
			n++
		}
	}
	var value string
	if n >= len(body) || json.Unmarshal(quoted[:n+2], &value) != nil {
		r.fail()
		return nil
	}
	r.rest = body[n+1:]
	return []byte(value)
}

// base64 consumes a string in base64 and returns its bytes.
func (r *lineReader) base64() []byte {
	encoded, rest, closed := bytes.Cut(r.expect(`"`).rest, []byte(`"`))
	data, err := base64.StdEncoding.AppendDecode([]byte{}, encoded)
	// The decoder ignores line ends, which JSON does not allow in a string.
	if !closed || err != nil || base64.StdEncoding.EncodedLen(len(data)) != len(encoded) {
		r.fail()
		return nil
	}
	r.rest = rest
	return data
}
