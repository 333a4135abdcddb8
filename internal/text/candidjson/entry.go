package candidjson

import (
	"encoding/base64"
	"encoding/json"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/internal/gopackage/metadata"
)

// QuoteEntry lets a user write a JSON command for the Apply of a raft.FSM as it is, and not in base64. If method is
// that Apply in d, and text is an object, alone or as the only argument, it returns the arguments that carry the
// object's bytes. Otherwise it returns text. d may be nil.
func QuoteEntry(d *candid.Description, method, text string) string {
	if d == nil || method != metadata.ApplyExport || d.Methods[metadata.SkipExport] == nil {
		return text
	}
	if m := d.Methods[method]; m == nil || len(m.Args) != 1 || !isBlob(m.Args[0].Resolved()) {
		return text
	}

	object := strings.TrimSpace(text)
	if strings.HasPrefix(object, "[") && strings.HasSuffix(object, "]") {
		object = strings.TrimSpace(object[1 : len(object)-1])
	}
	if !strings.HasPrefix(object, "{") || !json.Valid([]byte(object)) {
		return text
	}
	return `["` + base64.StdEncoding.EncodeToString([]byte(object)) + `"]`
}
