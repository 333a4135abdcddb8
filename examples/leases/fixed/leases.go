// Package leases grants locks for a limited time.
package leases

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

//go:generate cluster build . --client ./client

// ErrBusy means that the lock has a live lease.
var ErrBusy = errors.New("busy")

// ErrLost means that the owner has no live lease.
var ErrLost = errors.New("lost")

// TTL is how long a lease lasts unless it is renewed.
const TTL = time.Second

// Lease is an owner's right to a lock. A later grant has a higher fencing token.
type Lease struct {
	Owner string
	Token uint64
	Until time.Time
}

// Locks is the state of the service.
type Locks struct {
	leases map[string][]*Lease // by lock; each owner's last lease, which may have expired
	tokens uint64
}

// New returns a service without leases.
func New() *Locks { return &Locks{leases: map[string][]*Lease{}} }

// Acquire grants a lock that is free.
func (l *Locks) Acquire(lock, owner string) (Lease, error) {
	if slices.ContainsFunc(l.leases[lock], isLive) {
		return Lease{}, ErrBusy
	}
	l.tokens++
	lease := &Lease{Owner: owner, Token: l.tokens, Until: time.Now().Add(TTL)}
	l.leases[lock] = append(slices.DeleteFunc(l.leases[lock], ownedBy(owner)), lease)
	return *lease, nil
}

// Renew extends the owner's lease.
func (l *Locks) Renew(lock, owner string) (Lease, error) {
	i := slices.IndexFunc(l.leases[lock], ownedBy(owner))
	if i < 0 || !isLive(l.leases[lock][i]) {
		return Lease{}, ErrLost
	}
	l.leases[lock][i].Until = time.Now().Add(TTL)
	return *l.leases[lock][i], nil
}

// Release ends the owner's lease, if there is one.
func (l *Locks) Release(lock, owner string) {
	if l.leases[lock] = slices.DeleteFunc(l.leases[lock], ownedBy(owner)); len(l.leases[lock]) == 0 {
		delete(l.leases, lock)
	}
}

// Holder returns the owner of a lock, or "" if it is free.
//
//lockstep:query
func (l *Locks) Holder(lock string) string {
	if i := slices.IndexFunc(l.leases[lock], isLive); i >= 0 {
		return l.leases[lock][i].Owner
	}
	return ""
}

// InvariantOneHolder checks that no lock has two owners at once.
func (l *Locks) InvariantOneHolder() error {
	for lock, leases := range l.leases {
		for _, lease := range leases {
			if holder := l.Holder(lock); isLive(lease) && lease.Owner != holder {
				return fmt.Errorf("lock %q is held by %q and %q", lock, holder, lease.Owner)
			}
		}
	}
	return nil
}

func isLive(lease *Lease) bool { return time.Now().Before(lease.Until) }

func ownedBy(owner string) func(*Lease) bool {
	return func(lease *Lease) bool { return lease.Owner == owner }
}
