package candidjson

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// QuoteEntry lets a user write a JSON command for the Apply of a raft.FSM as it is, and not in base64. If method is
// that Apply in d, and text is an object, alone or as the only argument, it returns the arguments that carry the
// object's bytes. Otherwise it returns text. d may be nil.
func QuoteEntry(d *candid.Description, method, text string) string {
	object, isEntry := entryIn(d, method, text)
	if !isEntry || !json.Valid([]byte(object)) {
		return text
	}
	return `["` + base64.StdEncoding.EncodeToString([]byte(object)) + `"]`
}

// CheckEntry returns an error if text begins like an object for QuoteEntry, but is not valid JSON.
func CheckEntry(d *candid.Description, method, text string) error {
	object, isEntry := entryIn(d, method, text)
	if !isEntry || json.Valid([]byte(object)) {
		return nil
	}
	return fmt.Errorf(`invalid JSON: %w; want the entry as one object, or any bytes as ["BASE64"]`,
		json.Unmarshal([]byte(object), new(json.RawMessage)))
}

// entryIn returns the only argument in text, and whether that is meant as an object for the Apply of a raft.FSM.
func entryIn(d *candid.Description, method, text string) (object string, isEntry bool) {
	if d == nil || method != metadata.ApplyExport || d.Methods[metadata.SkipExport] == nil {
		return "", false
	}
	if m := d.Methods[method]; m == nil || len(m.Args) != 1 || !clientjson.IsBlob(m.Args[0].Resolved()) {
		return "", false
	}

	object = strings.TrimSpace(text)
	if strings.HasPrefix(object, "[") && strings.HasSuffix(object, "]") {
		object = strings.TrimSpace(object[1 : len(object)-1])
	}
	return object, strings.HasPrefix(object, "{")
}
