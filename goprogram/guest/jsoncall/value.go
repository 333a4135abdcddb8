package jsoncall

import (
	"encoding/json"

	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/guest/plainjson"
)

// LinkJSONValues lets package codec convert the JSON values in Candid messages.
func LinkJSONValues() {
	codec.JSONValues.Valid = json.Valid
	codec.JSONValues.Marshal = json.Marshal
	codec.JSONValues.Unmarshal = plainjson.Strict.Unmarshal
}
