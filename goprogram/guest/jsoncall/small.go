package jsoncall

import (
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"io"

	"github.com/lockstep-raft/lockstep/client/exactjson"
)

// MarshalSmall returns the JSON of a value, or nil if that fails or has more than limit bytes. It stops after the
// first part that exceeds the limit, so that a large graph does not use up the fuel of its call.
func (c *Codec) MarshalSmall(pointer any, limit int) []byte {
	unsorted := jsonv2.Deterministic(false) // sorting would read all keys of a map
	if jsonv2.MarshalWrite(&budget{limit}, pointer, json.DefaultOptionsV1(), unsorted) != nil {
		return nil
	}
	text, _ := exactjson.Marshal(pointer)
	return text
}

// budget is a writer that fails after some bytes.
type budget struct{ left int }

func (b *budget) Write(p []byte) (int, error) {
	if b.left -= len(p); b.left < 0 {
		return 0, io.ErrShortWrite
	}
	return len(p), nil
}
