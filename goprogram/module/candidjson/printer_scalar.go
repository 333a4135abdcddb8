package candidjson

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
)

// scalar is value for a type that is no array or object in JSON.
func (p *printer) scalar(at position, sent, t *candid.Type) position {
	end := p.skip(at, sent)
	data := p.data[at.at:end.at]

	switch k := t.Kind; {
	case sent.Kind != k:
		p.coerced(data, sent, t)
	case k == candid.Text:
		text, _ := p.bytes(at)
		p.text(text)
	case k == candid.Null:
		p.out.WriteString("null")
	case k == candid.Bool:
		p.out.WriteString(strconv.FormatBool(data[0] == 1))
	case k.Bits() > 0 && k.Signed():
		unused := 64 - k.Bits()
		p.out.Write(strconv.AppendInt(p.out.AvailableBuffer(), int64(word(data))<<unused>>unused, 10))
	case k.Bits() > 0:
		p.out.Write(strconv.AppendUint(p.out.AvailableBuffer(), word(data), 10))
	case isFloat(t):
		p.float(word(data), floatBits(t))
	case !p.goTime(data, sent, t):
		p.coerced(data, sent, t)
	}
	return end
}

// word reads up to 8 bytes.
func word(data []byte) uint64 {
	var padded [8]byte
	copy(padded[:], data)
	return binary.LittleEndian.Uint64(padded[:])
}

func (p *printer) float(word uint64, bits int) {
	f := math.Float64frombits(word)
	if bits == 32 {
		f = float64(math.Float32frombits(uint32(word)))
	}

	switch text := strconv.FormatFloat(f, 'g', -1, bits); {
	case math.IsNaN(f) || math.IsInf(f, 0):
		p.out.WriteString(`"` + text + `"`)
	case strings.ContainsAny(text, ".e"):
		p.out.WriteString(text)
	default:
		p.out.WriteString(text + ".0")
	}
}

// goTime prints a time or a duration. It returns false for other values, and for a time that has no text.
func (p *printer) goTime(data []byte, sent, t *candid.Type) bool {
	switch {
	case !t.IsGoTime() || !sent.IsGoTime() || len(sent.Fields) != len(t.Fields):
		return false
	case len(t.Fields) == 1:
		p.out.WriteString(`"` + time.Duration(word(data)).String() + `"`)
		return true
	}

	seconds, nanoseconds := word(data[:8]), word(data[8:])
	if sent.Fields[0].Type.Kind != candid.Int64 {
		nanoseconds, seconds = word(data[:4]), word(data[4:])
	}
	text, err := time.Unix(int64(seconds), int64(nanoseconds)).UTC().MarshalJSON()
	if err != nil || nanoseconds >= uint64(time.Second) {
		return false
	}
	p.out.Write(text)
	return true
}

// coerced prints a value by way of its Candid text. That is slow, but the reply of a Go package seldom needs it.
func (p *printer) coerced(data []byte, sent, t *candid.Type) {
	names := map[uint32]string{}
	for _, f := range t.Fields {
		names[f.ID] = f.Name
	}
	text, err := candid.DecodeAs(append(candid.Header([]*candid.Type{sent}), data...), []*candid.Type{t}, names)
	if err != nil {
		p.fail(err)
		return
	}

	text = strings.TrimPrefix(strings.TrimSuffix(text[1:len(text)-1], " : "+t.Kind.String()), "principal ")
	if json.Valid([]byte(text)) {
		p.out.WriteString(text)
	} else {
		p.out.WriteString(clientjson.Literal(text))
	}
}

func (p *printer) blob(data []byte) {
	p.out.WriteByte('"')
	p.out.Write(base64.StdEncoding.AppendEncode(p.out.AvailableBuffer(), data))
	p.out.WriteByte('"')
}

// text prints valid UTF-8.
func (p *printer) text(text []byte) {
	p.out.WriteByte('"')
	p.out.Write(escaped(text))
	p.out.WriteByte('"')
}

// escaped returns text as it stands between the quotes of a string.
func escaped(text []byte) []byte {
	if !slices.ContainsFunc(text, func(c byte) bool { return c < ' ' || c > '~' || c == '"' || c == '\\' }) {
		return text
	}
	quoted := clientjson.Literal(string(text))
	return []byte(quoted[1 : len(quoted)-1])
}
