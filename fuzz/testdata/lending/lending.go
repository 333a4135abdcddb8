// Package lending lends against collateral. Its bugs need an amount at a limit that no reply shows.
package lending

import (
	"errors"
	"fmt"
)

const (
	leastDeposit = 10_000
	mostAmount   = 1_000_000_000_000
	loanPercent  = 73
	fee          = 137
)

var (
	errAccount = errors.New("no such account")
	errAmount  = errors.New("invalid amount")
	errCover   = errors.New("too little collateral")
)

type account struct{ collateral, debt int64 }

// Bank holds the accounts.
type Bank struct {
	bug      int
	accounts map[string]*account
}

// New returns a bank with bug 1 or 2, or else a correct one.
func New(bug int) *Bank { return &Bank{bug: bug, accounts: map[string]*account{}} }

func (b *Bank) Open() string {
	id := fmt.Sprint("account-", len(b.accounts)+1)
	b.accounts[id] = new(account)
	return id
}

func (b *Bank) find(id string, amount, least int64) (*account, error) {
	if b.accounts[id] == nil {
		return nil, errAccount
	}
	if amount < least || amount > mostAmount {
		return nil, errAmount
	}
	return b.accounts[id], nil
}

func (b *Bank) Deposit(id string, amount int64) error {
	a, err := b.find(id, amount, leastDeposit)
	if err != nil {
		return err
	}
	a.collateral += amount
	return nil
}

func (b *Bank) Borrow(id string, amount int64) error {
	a, err := b.find(id, amount, 1)
	if err != nil {
		return err
	}

	checked := a.debt + amount + fee
	if b.bug == 1 && a.debt > 0 {
		checked -= fee // the check of a further loan forgets the fee
	}
	if checked > a.collateral*loanPercent/100 {
		return errCover
	}
	a.debt += amount + fee
	return nil
}

func (b *Bank) Repay(id string, amount int64) error {
	a, err := b.find(id, amount, 1)
	if err != nil {
		return err
	}
	a.debt -= min(amount, a.debt)
	return nil
}

func (b *Bank) Withdraw(id string, amount int64) error {
	a, err := b.find(id, amount, 1)
	if err != nil {
		return err
	}

	needed := (a.debt*100 + loanPercent - 1) / loanPercent
	if b.bug == 2 {
		needed = a.debt * 100 / loanPercent // rounds down
	}
	if a.collateral-amount < needed {
		return errCover
	}
	a.collateral -= amount
	return nil
}

func (b *Bank) InvariantLoansAreCovered() error {
	for id, a := range b.accounts {
		if a.debt*100 > a.collateral*loanPercent {
			return fmt.Errorf("%s owes %d against %d", id, a.debt, a.collateral)
		}
	}
	return nil
}
