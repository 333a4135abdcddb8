// Package board has more queries and invariants than a browser has connections.
package board

import "errors"

type Board struct {
	note  string
	posts int64
}

func New() *Board { return &Board{posts: 1 << 60} }

func (b *Board) Post(note string) (int64, error) {
	if note == "panic" {
		panic("<b>panic</b>")
	}
	b.note = note
	b.posts++
	return b.posts, nil
}

func (b *Board) Refuse() error { return errors.New("<i>no</i>") }

func (b *Board) InvariantNoNote() error {
	if b.note != "" {
		return errors.New(b.note)
	}
	return nil
}

func (b *Board) InvariantEvenPosts() bool { return b.posts%2 == 0 }

//lockstep:query
func (b *Board) Note() string { return b.note }

//lockstep:query
func (b *Board) Plus(n int64) int64 { return b.posts + n }
