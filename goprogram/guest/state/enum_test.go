package state

import "testing"

// inField is like listing, for a field of plain integers.
func inField(names string) Config {
	c := listing(names)
	meaning := decodeMeaning(c.Meaning)
	meaning.Enums[0].Type = FieldEnum("fields.a")
	c.Meaning = meaning.Encode()
	return c
}

func TestConstantsInPlainField(t *testing.T) {
	const refused = `^refused: fields.a .*\(C was 2 and is now 3\).*//lockstep:drop fields.a.constants$`
	for _, c := range []struct {
		name  string
		state any
		want  string
	}{
		{"field", both(2, 0), refused},
		{"elements", both(map[int][]int{0: {2}}, 0), refused},
		{"key and element", both(map[int]int{2: 2}, 0), refused},
		{"key", both(map[int]int{2: 1}, 0), silent},
		{"another field", both(1, 2), silent},
	} {
		t.Run(c.name, func(t *testing.T) {
			expectOutcome(t, inField("A B X C"), saveFilled(t, inField("A B C"), c.state), c.state, c.want)
		})
	}
}

func TestRenumberingCanBeAccepted(t *testing.T) {
	state := both(status(1), status(0))
	data, next := saveFilled(t, listing("A B"), state), listing("A X B")
	expectOutcome(t, dropping(next, "fields.a.constants"), data, state, "^passed: .*Remove the line")
	expectOutcome(t, dropping(next, "fields.a", "fields.b.constants", "fields.a.order"), data, state, "^refused")
}

// A walk cannot see what a migration does to the values in a channel.
func TestMigrationOfQueuedConstants(t *testing.T) {
	queue := make(chan status, 1)
	queue <- 0
	convert := func(s *onlyA[chan status], _ *struct{}) error { s.a <- <-s.a + 1; return nil }
	data := saveFilled(t, listing("A"), only(queue))
	expectOutcome(t, withMigration(listing("X A"), convert), data, only(queue), "^passed: .*check that")
}
