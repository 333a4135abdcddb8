package candidjson

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// ReadBody returns the JSON of a call's arguments, given what the client has sent. An empty body has no arguments.
// isEntry is set if the body was the entry of a raft.FSM, which is now in base64.
func ReadBody(d *candid.Description, method string, body []byte) (text []byte, isEntry bool, _ error) {
	text = bytes.TrimSpace(bytes.TrimPrefix(body, []byte("\ufeff")))
	if len(text) == 0 {
		text = []byte("[]")
	}
	if method != metadata.ApplyExport {
		return text, false, nil
	}

	given := string(text)
	if quoted := QuoteEntry(d, method, given); quoted != given {
		return []byte(quoted), true, nil
	}
	return text, false, CheckEntry(d, method, given)
}

// ForModule is like ReadBody for a call whose values the module converts. It returns the argument of the message.
func ForModule(d *candid.Description, method string, body []byte) (arg []byte, isEntry bool, _ error) {
	arg, isEntry, err := ReadBody(d, method, body)
	switch {
	case err != nil:
		return nil, false, err
	case IsTooDeep(arg):
		return nil, false, ErrTooDeep
	case !json.Valid(arg): // it is checked before it gets brackets, with which 1,2 would be valid
		return nil, false, fmt.Errorf(`invalid JSON: %w; want an array of the arguments, such as [5, "text"]`,
			json.Unmarshal(arg, new(json.RawMessage)))
	case !codec.IsJSON(arg):
		arg = slices.Concat([]byte("["), arg, []byte("]"))
	}
	return arg, isEntry, nil
}
