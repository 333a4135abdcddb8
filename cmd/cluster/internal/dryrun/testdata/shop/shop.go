// Package shop has two versions. The second gains the lines that begin with "//v2", and loses those that end in "//v1".
// It keeps all values, and gives several another meaning.
package shop

import (
	crand "crypto/rand"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"time"
)

// Status is stored as a plain number, so that only the answers show a renumbering.
type Status int

const (
	Pending Status = iota
	//v2 Approved
	Paid
	Shipped
)

type Key struct {
	Tenant string
	Number int
}

type UUID [16]byte

type Order struct {
	Cents  int
	Status int
	//v2 Currency string
}

type store struct {
	orders map[Key]*Order
	//v2 edits map[string]int
	//v2 unused int
}

// route is a key whose fields change their order and a name.
type route struct {
	from, to string //v1
	//v2 target string `lockstep:"was=to"`
	//v2 from   string
}

type node struct {
	left, right *node
	//v2 height int
}

func newTree(height int) *node {
	if height == 0 {
		return nil
	}
	return &node{left: newTree(height - 1), right: newTree(height - 1)}
}

type Shop struct {
	tree    *node
	store   *store
	lastID  int //v1
	timeout int
	owners  map[UUID]string
	prices  []int
	pair    map[string]bool
	opened  time.Time
	id      uint64
	quota   int
	secret  string
	rates   map[string]int
	routes  map[route]int
	//v2 limit int
}

//v2 //lockstep:drop Shop.lastID Order.Status.constants Shop.prices.order

func New(quota int, secret string) *Shop {
	s := &Shop{store: &store{orders: map[Key]*Order{}}, owners: map[UUID]string{}, timeout: 30, opened: time.Now(),
		pair: map[string]bool{"a": true, "b": true}, id: rand.Uint64(), quota: quota, secret: secret,
		rates: map[string]int{"EUR": 1}}
	//v2 s.store.edits, s.timeout, s.rates["GBP"], s.limit = map[string]int{}, 30_000, 2, 5
	return s
}

// Fill adds 300 orders, of which one is shipped.
func (s *Shop) Fill() {
	for i := range 300 {
		s.lastID++ //v1
		s.store.orders[Key{"acme", 7000 + i}] = &Order{Cents: 250}
	}
	s.store.orders[Key{"acme", 7123}].Status = int(Shipped)
	s.owners[UUID{1, 2, 0xff}] = "ann"
	s.tree = newTree(8)
	s.routes = map[route]int{{"a", "b"}: 1, {"b", "a"}: 2}
	s.prices = []int{11, 22, 33}
}

func (s *Shop) Pay(k Key) {
	if o := s.store.orders[k]; o != nil {
		o.Status = int(Paid)
		//v2 s.store.edits[k.Tenant]++
	}
}

type Remark struct {
	Tenant string
	Note   string //v1
}

func (s *Shop) Annotate(r Remark) {
	//v2 s.store.edits[r.Tenant]++
}

//v2 func (s *Shop) Touch(tenant string) { s.store.edits[tenant]++ }

func (s *Shop) Broken() { panic("in both versions") }

//lockstep:query
func (s *Shop) Get(k Key) (*Order, error) {
	if s.store.orders[k] == nil {
		return nil, errors.New("no such order")
	}
	return s.store.orders[k], nil
}

//lockstep:query
func (s *Shop) StatusOf(tenant string, number int) Status {
	return Status(s.store.orders[Key{tenant, number}].Status)
}

//lockstep:query
func (s *Shop) Next(from Status) map[Status]Status {
	return map[Status]Status{from: map[Status]Status{Pending: Paid, Paid: Shipped}[from]}
}

//lockstep:query
func (s *Shop) Timeout() time.Duration {
	return time.Duration(s.timeout) * time.Second //v1
	//v2 return time.Duration(s.timeout) * time.Millisecond
}

//lockstep:query
func (s *Shop) HasPrice(price int) bool {
	_, found := slices.BinarySearch(s.prices, price) //v1
	//v2 _, found := slices.BinarySearchFunc(s.prices, price, func(a, b int) int { return b - a })
	return found
}

type Lists struct {
	Names  []string
	Prices []int
}

//lockstep:query
func (s *Shop) Lists() Lists {
	//v2 slices.Reverse(s.prices)
	return Lists{slices.Collect(maps.Keys(s.pair)), s.prices}
}

type Totals struct {
	Sum int `json:"sum"` //v1
	//v2 Sum int `json:"grand"`
}

//lockstep:query
func (s *Shop) Totals() Totals { return Totals{s.prices[0] + s.prices[1] + s.prices[2]} }

type Tally struct {
	Orders int `json:"n"` //v1
	//v2 Total int `json:"n"`
}

//lockstep:query
func (s *Shop) Count() Tally { return Tally{len(s.store.orders)} }

type Filter struct {
	Tenant string //v1
	//v2 Client string `json:"Tenant" lockstep:"was=Tenant"`
}

//lockstep:query
func (s *Shop) Find(f Filter) bool {
	return s.store.orders[Key{f.Tenant, 7000}] != nil //v1
	//v2 return s.store.orders[Key{f.Client, 9000}] != nil
}

type Share struct {
	Parts int `json:"n"` //v1
	//v2 Pieces int `json:"n"`
}

func (s *Shop) Split(share Share) int {
	return 100 / share.Parts //v1
	//v2 return 100 / share.Pieces
}

//lockstep:query
func (s *Shop) Owner(id UUID) string {
	//v2 if s.owners[id] != "" { panic("no owners") }
	return s.owners[id]
}

//lockstep:query
func (s *Shop) Describe(name any) map[string]any {
	text, _ := name.(string)
	return map[string]any{"rate": s.rates[text]} //v1
	//v2 return map[string]any{"rate": 100 * s.rates[text]}
}

//lockstep:query
func (s *Shop) Has(key any) bool { return s.store.orders[key.(Key)] != nil }

//lockstep:query
func (s *Shop) Keys() []Key { return slices.Collect(maps.Keys(s.store.orders)) }

//lockstep:query
func (s *Shop) Dice() int { return rand.Int() }

//lockstep:query
func (s *Shop) Token() string { return crand.Text() }

//lockstep:query
func (s *Shop) Age() (time.Time, time.Duration) { return time.Now(), time.Since(s.opened) }

//lockstep:query
func (s *Shop) Login(password string) error { return errors.New("denied") }

//lockstep:query
func (s *Shop) Page(n int) int { return n } //v1
//v2 func (s *Shop) Page(n, size int) int { return n }

//lockstep:query
func (s *Shop) Old() int { return 0 } //v1
//v2 func (s *Shop) Recent() int { return 0 }

//lockstep:query
func (s *Shop) Endless() {
	for s.quota > 0 {
		s.id++
	}
}
