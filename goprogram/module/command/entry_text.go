package command

import (
	"encoding/json"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/calltext"
)

// EntryText is like Text for the Apply of a raft.FSM. It shows an entry as the native judge does: as a Go value if its
// format is known, and else as JSON or in quotes. It returns "" for a call in JSON. m may be nil.
func (m *Method) EntryText(message []byte) string {
	if text := m.textWith(message, calltext.Quoted); text != "" {
		return text
	}
	values, err := candid.Args(message)
	if err != nil || len(values) != 1 {
		return ""
	}
	data, err := values[0].Blob()
	if err != nil {
		return ""
	}

	if json.Valid(data) {
		return "(" + calltext.Plain(strings.TrimSpace(string(data))) + ")"
	}

	// The program's own encoder may write a command otherwise than the search does.
	if m != nil && !m.IsNoCommand(message) {
		if _, text := m.entries().Read(data); text != "" {
			return "(" + text + ")"
		}
	}
	return "(" + calltext.Quoted(data) + ")"
}

// entries is like NewEntries for a method that Load has prepared. It changes no form, since goroutines share them.
func (m *Method) entries() *Entries {
	e := &Entries{}
	for _, f := range m.Forms {
		if !f.Other && len(f.Params.Fields) == 1 && f.Params.Fields[0].Shape.Kind != Declared {
			e.Forms = append(e.Forms, f)
		}
	}
	return e
}
