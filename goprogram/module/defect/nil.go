package defect

import (
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/candidjson"
)

// HasNil reports whether a message may give a method a nil pointer, at any depth of its arguments or of the command in
// their bytes. export is "" for New. A message that it cannot read counts if the method takes any pointer.
func (r *Rules) HasNil(export string, message []byte) bool {
	if r == nil || r.described == nil {
		return false
	}
	types := r.described.Init
	if m := r.described.Methods[export]; m != nil {
		types = m.Args
	} else if export != "" {
		return false
	}

	// A command that lacks a part leaves its pointer nil, and a form has only the parts of its own kind.
	if commands := r.commands[export]; commands != nil {
		form, typed := commands.Decode(message)
		return form == nil || form.Other || FirstNil(typed, true) != nil
	}
	if !takesPointer(types, map[*candid.Type]bool{}) {
		return false
	}

	if codec.IsJSON(message) {
		message, _ = candidjson.Encode(string(message), types) // an error leaves no valid message
	}
	_, err := candid.Parts(nil, message)
	return err != nil || FirstNil(message, false) != nil
}

// FirstNil returns the first nil pointer in a Candid message, or nil. In the typed form of a command, an optional
// vector is no pointer, but a slice or a map.
func FirstNil(message []byte, isCommand bool) *candid.Part {
	parts, err := candid.Parts(nil, message)
	if err != nil {
		return nil
	}

	for i, p := range parts {
		t := p.Type.Resolved()
		if t.Kind != candid.Opt || message[p.Start] != 0 {
			continue
		}
		if !isCommand || t.Elem.Resolved().Kind != candid.Vec {
			return &parts[i]
		}
	}
	return nil
}

func takesPointer(types []*candid.Type, seen map[*candid.Type]bool) bool {
	return slices.ContainsFunc(types, func(t *candid.Type) bool {
		t = t.Resolved()
		if seen[t] {
			return false
		}
		seen[t] = true

		var inner []*candid.Type
		if t.Elem != nil {
			inner = append(inner, t.Elem)
		}
		for _, f := range t.Fields {
			inner = append(inner, f.Type)
		}
		return t.Kind == candid.Opt || takesPointer(inner, seen)
	})
}
