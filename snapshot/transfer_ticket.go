package snapshot

import (
	"crypto/rand"
	"errors"
)

// A ticket is a 16-byte token for a checkpoint that a Transfer of this process has assembled and verified. Raft
// receives it as the data of InstallSnapshot and writes it to a Sink, which takes over the assembled folder, so that
// nothing is copied or hashed twice. The number is random and can be used once, so a peer cannot forge a ticket.
//
//	offset  size  field   meaning
//	0       8     magic   "LSTICKET"
//	8       8     number
const ticketMagic = "LSTICKET"

// Ticket returns a token to write to a Sink of this store in place of the checkpoint's stream. Receive must have
// succeeded.
func (t *Transfer) Ticket() []byte {
	if t.result == nil {
		panic("snapshot: Ticket of a transfer that has received nothing")
	}
	s := t.store
	s.mu.Lock()
	defer s.mu.Unlock()
	if t.ticket == "" {
		var number [streamHeadBytes - len(ticketMagic)]byte
		_, _ = rand.Read(number[:]) // it does not fail
		t.ticket = ticketMagic + string(number[:])
		s.tickets[t.ticket] = t
	}
	return []byte(t.ticket)
}

// redeem makes the sink take over the folder that the Transfer with this ticket has assembled. k.mu must be held.
func (k *Sink) redeem(ticket string) error {
	s := k.store
	s.mu.Lock()
	t := s.tickets[ticket]
	delete(s.tickets, ticket)
	s.mu.Unlock()
	if t == nil {
		return errors.New("the ticket does not match any checkpoint that was assembled here")
	}

	// Raft created k from the announcement, so check the checkpoint against that too.
	if err := k.expects(&t.result.Manifest); err != nil {
		return err
	}

	if err := removeAll(s.fs, k.temp); err != nil {
		return err
	}
	t.sink.mu.Lock()
	t.sink.done = true // k owns the folder now, so t.sink must not remove it
	t.sink.mu.Unlock()

	s.mu.Lock()
	defer s.mu.Unlock()
	t.taken = k
	k.temp = t.sink.temp
	k.written = true
	k.merged = true
	k.receiver = nil // the ticket was the whole stream
	return nil
}

// redeemed invalidates the transfer's ticket, and reports whether a Sink has used it and published the checkpoint.
func (t *Transfer) redeemed() bool {
	t.store.mu.Lock()
	delete(t.store.tickets, t.ticket)
	k := t.taken
	t.store.mu.Unlock()
	if k == nil {
		return false
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.done && k.result == nil
}
