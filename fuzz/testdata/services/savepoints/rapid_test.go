package savepoints

import (
	"testing"

	"example.com/services/measure"
	"pgregory.net/rapid"
)

func TestRapid(t *testing.T) {
	text := rapid.SampledFrom([]string{"a", "b", "c", ""})
	rapid.Check(t, func(t *rapid.T) {
		s := New(*bug)
		measure.Repeat(t, map[string]func(*rapid.T){
			"set":      func(t *rapid.T) { s.Set(text.Draw(t, "key"), text.Draw(t, "value")) },
			"delete":   func(t *rapid.T) { s.Delete(text.Draw(t, "key")) },
			"begin":    func(*rapid.T) { s.Begin() },
			"commit":   func(*rapid.T) { s.Commit() },
			"rollback": func(*rapid.T) { s.Rollback() },
			"":         func(t *rapid.T) { holds(t, s) },
		})
	})
}
