// Package bank is the program whose calls the tests search.
package bank

import "errors"

type Bank struct{ balances map[string]int }

func New() *Bank { return &Bank{balances: map[string]int{}} }

func (b *Bank) AddTo(account string, amount int) (int, error) {
	if account == "" {
		return 0, errors.New("no\naccount")
	}
	b.balances[account] += amount
	if b.balances[account] < 0 {
		panic("overdrawn")
	}
	return b.balances[account], nil
}

func (b *Bank) Remove(account string) { delete(b.balances, account) }
