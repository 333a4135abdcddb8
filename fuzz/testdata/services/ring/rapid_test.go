package ring

import (
	"testing"

	"example.com/services/measure"
	"pgregory.net/rapid"
)

func TestRapid(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		q := New(*bug)
		index := func(t *rapid.T) int { return rapid.IntRange(-1, len(q.want)).Draw(t, "index") }
		measure.Repeat(t, map[string]func(*rapid.T){
			"append":  func(t *rapid.T) { q.Append(rapid.Int().Draw(t, "item")) },
			"prepend": func(t *rapid.T) { q.Prepend(rapid.Int().Draw(t, "item")) },
			"remove":  func(t *rapid.T) { q.Remove(index(t)) },
			"rotate":  func(t *rapid.T) { q.Rotate(index(t)) },
			"":        func(t *rapid.T) { holds(t, q) },
		})
	})
}
