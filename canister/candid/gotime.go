package candid

import (
	"encoding/binary"
	"time"

	"github.com/lockstep-raft/lockstep/internal/text/frozen"
)

// The interface of a Go package declares a time.Time and a time.Duration as records with these fields. In text, such a
// record is a quoted RFC 3339 time, or a duration such as "1.5s".
const secField, nsecField, durationField = "time.sec", "time.nsec", "time.Duration"

var secID, nsecID, durationID = Hash(secField), Hash(nsecField), Hash(durationField)

func (t *Type) hasField(id uint32, k Kind) bool {
	f, found := fieldOf(t.Fields, id)
	return found && f.Type.resolved().Kind == k
}

// IsGoTime reports whether t stands for Go's time.Time or time.Duration, whose values are written as texts.
func (t *Type) IsGoTime() bool {
	t = t.resolved()
	return t.Kind == Record && (len(t.Fields) == 1 && t.hasField(durationID, Int64) ||
		len(t.Fields) == 2 && t.hasField(secID, Int64) && t.hasField(nsecID, Nat32))
}

// goTime reads a record and prints it as a time or duration. It reads nothing and returns false if the type is neither,
// if the names of its fields are unknown, or if the text would not encode to the same bytes.
func (d *decoder) goTime(t *Type) bool {
	size := 4 + 4*len(t.Fields)
	if !t.IsGoTime() || d.names[t.Fields[0].ID] == "" || len(d.data) < size {
		return false
	}
	var text string
	if len(t.Fields) == 1 {
		text = time.Duration(binary.LittleEndian.Uint64(d.data)).String()
	} else {
		sec, nsec := d.data[:8], d.data[8:]
		if nsecID < secID {
			nsec, sec = d.data[:4], d.data[4:]
		}
		when := time.Unix(int64(binary.LittleEndian.Uint64(sec)), int64(binary.LittleEndian.Uint32(nsec)))
		text = when.UTC().Format(time.RFC3339Nano)
	}
	var again encoder
	if again.goTime(text, t) != nil || string(again.out) != string(d.data[:size]) {
		return false
	}
	d.take(uint64(size))
	d.out.WriteString(frozen.Quote(text))
	return true
}

// goTime encodes a text as the time or duration type t.
func (e *encoder) goTime(text string, t *Type) error {
	if len(t.Fields) == 1 {
		duration, err := time.ParseDuration(text)
		if err != nil {
			return frozen.Errorf("%q is no duration: want one such as \"1m30s\"", text)
		}
		e.out = binary.LittleEndian.AppendUint64(e.out, uint64(duration))
		return nil
	}
	when, err := time.Parse(time.RFC3339Nano, text)
	if err != nil {
		return frozen.Errorf("%q is no time: want one such as \"2030-01-31T12:00:00Z\"", text)
	}
	for _, f := range t.Fields {
		if f.ID == secID {
			e.out = binary.LittleEndian.AppendUint64(e.out, uint64(when.Unix()))
		} else {
			e.out = binary.LittleEndian.AppendUint32(e.out, uint32(when.Nanosecond()))
		}
	}
	return nil
}

// goTime generates a duration of up to a minute, or a time in the years 2020 to 2030.
func (e example) goTime(t *Type) string {
	if len(t.Fields) == 1 {
		unit := []time.Duration{10 * time.Millisecond, time.Second}[e.IntN(2)]
		return frozen.Quote((time.Duration(e.IntN(61)) * unit).String())
	}
	return frozen.Quote(time.Date(2020, 1, 1, e.IntN(11*365*24), 0, 0, 0, time.UTC).Format(time.RFC3339))
}
