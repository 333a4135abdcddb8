package watch

import (
	"testing"
	"time"
)

func TestRandomAnswersAreNotShared(t *testing.T) {
	withLeader(t, func(l *leader) {
		l.put("key", record{value: "none"})
		clients := []*client{l.watch("key"), l.watch("key")}
		l.put("key", record{isRandom: true})
		clients = append(clients, l.watch("key"), l.watch("key"))
		time.Sleep(time.Second)
		l.put("key", record{isRandom: true})
		time.Sleep(time.Second)

		seen := map[string]bool{}
		for _, c := range clients {
			answers, _ := c.state()
			for _, a := range answers {
				if a != "none" && seen[a] {
					t.Errorf("the answer %s was delivered twice", a)
				}
				seen[a] = true
			}
		}
		if want := 1 + 2*len(clients); len(seen) != want {
			t.Errorf("got %d answers, want %d", len(seen), want)
		}

		// Without random numbers, the watches share their runs again.
		l.put("key", record{value: "fixed"})
		time.Sleep(2 * linger)
		l.takeRuns()
		l.put("key", record{value: "other"})
		if runs := l.takeRuns()["key"]; runs != 1 {
			t.Errorf("the query has run %d times", runs)
		}
	})
}

func TestAnIdleWatchOfARandomAnswerAddsNoRound(t *testing.T) {
	withLeader(t, func(l *leader) {
		l.put("key", record{isRandom: true})
		before := l.Head("").Round
		c := l.watch("key")
		time.Sleep(3 * usualWait)

		if answers, _ := c.state(); len(answers) != 1 || l.Head("").Round != before {
			t.Errorf("got %d answers and %d rounds", len(answers), l.Head("").Round-before)
		}
	})
}
