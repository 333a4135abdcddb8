package candidjson

import (
	"encoding/json"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
)

// Only the module can convert a JSON value (see codec.JSONField), so its text passes through in both directions.

func (e *encoder) jsonValue(p position) {
	var text string
	if p != absent {
		text = e.literal(p)
	}
	if !utf8.ValidString(text) {
		text = string([]rune(text)) // replaces each invalid byte, as encoding/json does
	}
	e.out = codec.AppendText(e.out, text)
}

// jsonKey writes the name of an object's member as a JSON value.
func (e *encoder) jsonKey(name string) {
	e.out = codec.AppendText(e.out, clientjson.Literal(name))
}

func (p *printer) jsonValue(at position) position {
	text, end := p.bytes(at)
	p.fail(json.Compact(&p.out, clientjson.ValueText(text)))
	return end
}

// jsonKey prints a JSON value as the name of an object's member, which must be a string.
func (p *printer) jsonKey(at position) {
	text, _ := p.bytes(at)
	name := string(text)
	_ = json.Unmarshal(text, &name) // any other value is named by its JSON
	p.out.WriteString(clientjson.Literal(name))
}

// isAbsent reports whether a field of the current record is a JSON value that an object leaves out.
func (p *printer) isAbsent(base int, f layoutField) bool {
	return f.label != "" && clientjson.IsValue(f.sent) && p.data[p.fields[base+f.index].at] == 0
}
