package watchcheck

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/node/watch"
)

// maxShapes bounds a shapeCache.
const maxShapes = 1 << 12

// shape is the hash of a result without the order of its lists.
type shape [sha256.Size]byte

// shapeCache has the shapes of recent answers, by token.
type shapeCache map[string]shape

// checkOrder returns a warning if a new answer differs from the one that the client has only in an order, or else "".
// Each query gets one.
func (p *judgedPoll) checkOrder(a *watch.Answer) string {
	reply, ok := codec.ParseJSONReply(a.Reply)
	if !ok || reply.Failed {
		return ""
	}
	current := shapeOf(reply.Text)

	j := p.judge
	j.mu.Lock()
	defer j.mu.Unlock()
	seen, isKnown := j.shapes[p.Seen]
	if j.shapes == nil || len(j.shapes) >= maxShapes {
		j.shapes = shapeCache{}
	}
	j.shapes[a.Token] = current

	if !isKnown || seen != current || slices.Contains(j.warned, p.Title) {
		return ""
	}
	j.warned = append(j.warned, p.Title)
	return fmt.Sprintf("a watch of %s got an answer that differs from the last only in its order. If the query "+
		"ranges over a map, sort its result: unrelated updates change that order", p.Title)
}

func shapeOf(result []byte) shape {
	var value any
	decoder := json.NewDecoder(bytes.NewReader(result))
	decoder.UseNumber()
	if decoder.Decode(&value) != nil {
		return sha256.Sum256(result)
	}
	return sha256.Sum256(unordered(value))
}

// unordered encodes a value of encoding/json with sorted arrays. A string counts as a list of its words.
func unordered(value any) []byte {
	var parts []string
	switch v := value.(type) {
	case []any:
		for _, element := range v {
			parts = append(parts, fmt.Sprintf("%x", sha256.Sum256(unordered(element))))
		}
	case map[string]any:
		for key, element := range v {
			parts = append(parts, fmt.Sprintf("%q:%x", key, sha256.Sum256(unordered(element))))
		}
	case string:
		isSeparator := func(r rune) bool { return strings.ContainsRune(" ,;\n[]", r) }
		separators := strings.Map(func(r rune) rune {
			if isSeparator(r) {
				return r
			}
			return -1
		}, v)
		parts = append(strings.FieldsFunc(v, isSeparator), separators)
	default:
		parts = []string{fmt.Sprint(v)}
	}
	slices.Sort(parts)
	return fmt.Appendf(nil, "%T %q", value, parts)
}
