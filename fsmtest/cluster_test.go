//go:build go1.25

//go:debug asynctimerchan=0

package fsmtest

import (
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

// words is a machine: the words that it was told.
type words struct{ text string }

func (w *words) Apply(l *raft.Log) any {
	w.text += string(l.Data) + " "
	return len(w.text)
}

func (w *words) Snapshot() (raft.FSMSnapshot, error) { return &words{w.text}, nil }

func (w *words) Restore(from io.ReadCloser) error {
	text, err := io.ReadAll(from)
	w.text = string(text)
	return err
}

func (w *words) Persist(to raft.SnapshotSink) error {
	if _, err := io.WriteString(to, w.text); err != nil {
		return err
	}
	return to.Close()
}

func (w *words) Release() {}

// staleWords keeps what it has written last. Restore leaves that as it is.
type staleWords struct {
	words
	last *words
}

func (s *staleWords) Apply(l *raft.Log) any {
	s.last = nil
	return s.words.Apply(l)
}

func (s *staleWords) Snapshot() (raft.FSMSnapshot, error) {
	if s.last == nil {
		s.last = &words{s.text}
	}
	return s.last, nil
}

func newWords(testing.TB) raft.FSM { return new(words) }

func wordsGame(t *testing.T, machine func(testing.TB) raft.FSM) *game {
	return newGame(t, Options{New: machine,
		Command: func(r *rand.Rand) []byte { return fmt.Appendf(nil, "w%d", r.IntN(100)) }})
}

// Stories must reach what they are there for, and clusters come to rest after them: otherwise no machine would ever fail in one.
func TestStoriesReachWhatTheyAreFor(t *testing.T) {
	g := wordsGame(t, newWords)
	synctest.Test(t, func(t *testing.T) {
		installs, lives, newcomers := int64(0), 0, 0
		for chance := range uint64(24) {
			c := g.stage(g.story(chance), chance)
			if c.late || c.wrong != nil {
				t.Errorf("story %d: late %v, wrong %v", chance, c.late, c.wrong)
			}
			if c.members[founders].ready() != nil {
				newcomers++
			}
			installs, lives = installs+c.installs.Load(), lives+len(c.lives)
			c.end()
		}
		if installs == 0 || lives <= 24*founders+newcomers || newcomers == 0 {
			t.Errorf("%d snapshots were sent, %d lives lived, %d members joined", installs, lives, newcomers)
		}
	})
}

// What raft promises is checked too.
func TestClusterKeepsItsWord(t *testing.T) {
	for what, do := range map[string]func(*cluster, *life){
		"is a for one replica, and b for another one": func(c *cluster, l *life) {
			c.committed(l, 0, entry{index: 1, data: []byte("a")})
			c.committed(l, 0, entry{index: 1, data: []byte("b")})
		},
		"was applied twice": func(c *cluster, l *life) {
			c.committed(l, 0, entry{index: 1, data: []byte("a")})
			c.committed(l, 1, entry{index: 1, data: []byte("a")})
		},
		"it has lost a command": func(c *cluster, _ *life) {
			c.acked[7] = []byte("a")
			c.lostNothing()
		},
	} {
		c := &cluster{g: wordsGame(t, newWords), log: map[uint64]entry{}, acked: map[uint64][]byte{}}
		do(c, &life{m: &member{number: 1}})
		if c.wrong == nil || !strings.Contains(c.wrong.text, what) {
			t.Errorf("nobody says that something %s: %v", what, c.wrong)
		}
	}
}

// A machine that hangs while the fewest steps are looked for has failed all the same.
func TestFindingIsToldBeforeItIsShort(t *testing.T) {
	g := wordsGame(t, func(testing.TB) raft.FSM { return new(staleWords) })
	synctest.Test(t, func(t *testing.T) {
		// A failure that needs a rare order of goroutines cannot be shortened far. Then another story is taken.
		for first := uint64(1); first < 250; first += 50 {
			var told []int
			g.inClusters(errand{First: first, Last: first + 49}, func(f *finding, _ uint64) {
				told = append(told, len(f.story))
				if f.drawn < len(f.story) {
					t.Errorf("%d of %d steps were enough", len(f.story), f.drawn)
				}
			})
			if len(told) != 2 || told[0] < storySteps {
				t.Fatalf("findings with so many steps were told: %v", told)
			}
			if told[1] <= storySteps/2 {
				return
			}
		}
		t.Error("none of five findings was shortened to half of a story")
	})
}
