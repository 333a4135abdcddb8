package follow

import (
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/recovery/archive"
)

const (
	// markDistance is the size of the rounds after which a long download gets a mark.
	markDistance = 8 << 20
	// maxUnattested bounds the size of the rounds that wait in memory for an attestation.
	maxUnattested = 64 << 20
)

// backlog passes downloaded rounds to the archive, with marks between them, so that a download which fails is not lost.
// A mark needs a root, and only a later round attests that. So each round waits here until then.
type backlog struct {
	add func(archive.Record) error
	// last is the archive's last mark, and to the mark at which the download ends.
	last, to archive.Mark
	// confirm returns an error unless the rounds continue the history. It is called before each mark.
	confirm func() error

	// reached is the number of the last round that was received.
	reached uint64
	// waiting has the rounds that add has not got yet, and waitingBytes their size.
	waiting      []archive.Record
	waitingBytes int
	// attested is a mark for the last round that add has got, or nil if its root is unknown or it has a mark.
	attested *archive.Mark
	// unmarkedBytes is the size of the rounds that add has got since the last mark.
	unmarkedBytes int
}

// receive takes the next round.
func (b *backlog) receive(index uint64, data []byte, round *fsm.Round) error {
	b.reached++
	b.waiting = append(b.waiting, archive.Record{Round: b.reached, Index: index, Stamp: round.Time, Data: data})
	b.waitingBytes += len(data)

	attested := min(uint64(round.Attested.Round), b.reached-1)
	for len(b.waiting) > 1 && (b.waiting[0].Round <= attested || b.waitingBytes > maxUnattested) {
		r := b.waiting[0]
		if err := b.passOldest(); err != nil {
			return err
		}
		if r.Round == uint64(round.Attested.Round) && r.Round < b.to.Round {
			b.attested = b.markOf(r, round.Attested)
		}
	}

	if b.unmarkedBytes >= markDistance {
		return b.mark()
	}
	return nil
}

func (b *backlog) passOldest() error {
	r := b.waiting[0]
	b.waiting[0] = archive.Record{}
	b.waiting = b.waiting[1:]
	b.waitingBytes -= len(r.Data)
	b.unmarkedBytes += len(r.Data)
	b.attested = nil
	return b.add(r)
}

// markOf returns the mark after an attested round. No later round was acknowledged before that round's stamp, so the
// stamp serves as the mark's time, as far as this machine's clock allows it.
func (b *backlog) markOf(r archive.Record, a fsm.Attestation) *archive.Mark {
	m := b.to
	m.Round, m.Index, m.Root = r.Round, r.Index, a.Root
	m.Time = min(max(r.Stamp, b.last.Time), b.to.Time)
	if isLeaderAhead := r.Stamp > b.to.Time+int64(archive.ClockSlack); isLeaderAhead {
		m.Time = b.last.Time
	}
	return &m
}

// mark makes the attested rounds count, if there are any.
func (b *backlog) mark() error {
	m := b.attested
	if m == nil {
		return nil
	}
	if err := b.confirm(); err != nil {
		return err
	}

	b.attested = nil
	b.unmarkedBytes = 0
	b.last = *m
	return b.add(archive.Record{Mark: m})
}

// finish passes on the rest of a complete download.
func (b *backlog) finish() error {
	for len(b.waiting) > 0 {
		if err := b.passOldest(); err != nil {
			return err
		}
	}
	return b.confirm()
}
