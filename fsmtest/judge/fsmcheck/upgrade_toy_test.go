package fsmcheck_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/probe"
)

// The versions of a row, which commands and snapshots share.
type (
	book struct {
		Title, Host string
		Pages       int
	}
	renamedBook struct {
		Name  string `json:"Title"`
		Host  string
		Pages int
	}
	retaggedBook struct {
		Title string `json:"name"`
		Host  string
		Pages int
	}
	retypedBook struct {
		Title string
		Host  netip.Addr
		Pages int
	}
	untitledBook struct {
		Host  string
		Pages int
	}
	pagelessBook struct{ Title, Host string }
	indexedBook  struct {
		book
		Index uint64
	}
)

// newLibraryVersion returns a library with the traits in version, which "+" separates.
func newLibraryVersion(version string) raft.FSM {
	traits := strings.Split(version, "+")
	switch traits[0] {
	case "renamed":
		return newLibrary[renamedBook](traits)
	case "retagged":
		return newLibrary[retaggedBook](traits)
	case "retyped":
		return newLibrary[retypedBook](traits)
	case "untitled":
		return newLibrary[untitledBook](traits)
	case "pageless":
		return newLibrary[pagelessBook](traits)
	case "indexed":
		return newLibrary[indexedBook](traits)
	}
	return newLibrary[book](traits)
}

// library is a correct store of books, apart from its traits.
type library[B any] struct {
	has  func(trait string) bool
	Data libraryData[B]
	// loans exists only with the trait "lends".
	loans map[string]int
}

type libraryData[B any] struct {
	Format int
	Books  map[string]B
	// Rows has the books in JSON, as a database would, with the trait "rows".
	Rows  map[string]string
	Total int
	Stamp string
}

type savedLibrary[B any] struct {
	libraryData[B]
	Loans map[string]int
}

var libraryKinds = []string{"put", "delete", "count", "lend"}

func newLibrary[B any](traits []string) *library[B] {
	m := &library[B]{has: func(trait string) bool { return slices.Contains(traits, trait) },
		Data: libraryData[B]{Format: 1, Books: map[string]B{}, Rows: map[string]string{}}}
	if m.has("format") {
		m.Data.Format = 2
	}
	if m.has("lends") {
		m.loans = map[string]int{}
	}
	return m
}

func (m *library[B]) Apply(l *raft.Log) any {
	op, rest, _ := strings.Cut(string(l.Data), " ")
	key, row, _ := strings.Cut(rest, " ")
	kind := slices.Index(libraryKinds, op)
	if kind < 0 || op == "lend" && !m.has("lends") || m.has("refuses-all") {
		if m.has("exits-at-unknown") {
			os.Exit(1)
		}
		if m.has("rewords") {
			return errors.New("no such command")
		}
		return errors.New("unknown command")
	}
	probe.Kind(kind)

	switch op {
	case "put":
		return m.put(key, row, l.Index)
	case "delete":
		_, exists := m.Data.Books[key]
		if m.has("exits-at-delete") {
			os.Exit(1)
		}
		delete(m.Data.Books, key)
		if m.has("says-if-deleted") {
			return exists
		}
	case "count":
		if m.has("counts-loans") {
			return len(m.loans)
		}
		if m.has("adds-loans") {
			m.Data.Total += len(m.Data.Books) - len(m.loans)
		}
	case "lend":
		if _, exists := m.Data.Books[key]; exists && m.has("lends-badly") {
			m.loans = nil
		}
		m.loans[key]++
	}
	return nil
}

func (m *library[B]) put(key, row string, index uint64) error {
	_, exists := m.Data.Books[key]
	switch {
	case exists && m.has("strict"), key == "" && m.has("needs-key"):
		return errors.New("the key is invalid")
	case key == "" && m.has("ignores-empty"):
		return nil
	case m.has("doubles"):
		m.Data.Total++
	case m.has("noisy"):
		m.Data.Stamp = fmt.Sprint(os.Getpid())
	case m.has("counts-loans"), m.has("adds-loans"):
		m.loans[key] = 0
	}

	if m.has("shouts") {
		row = strings.ToUpper(row)
	}
	if m.has("denied") {
		_ = os.WriteFile("outside", nil, 0o600)
	}

	var b B
	if err := json.Unmarshal([]byte(row), &b); err != nil {
		return err
	}
	if b, ok := any(&b).(*indexedBook); ok {
		b.Index = index
	}

	m.Data.Total++
	if m.has("rows") {
		text, _ := json.Marshal(b)
		m.Data.Rows[key] = string(text)
	} else {
		m.Data.Books[key] = b
	}
	return nil
}

// InvariantDrains runs before the others.
func (m *library[B]) InvariantDrains() bool {
	if !m.has("drains") {
		return true
	}
	wasDrained := m.Data.Stamp == "drained"
	m.Data.Stamp = "drained"
	clear(m.Data.Books)
	return !wasDrained
}

// InvariantRemembers keeps a value among the rows that entries write.
func (m *library[B]) InvariantRemembers() bool {
	if !m.has("remembers") {
		return true
	}
	before := m.Data.Rows["total"]
	m.Data.Rows["total"] = fmt.Sprint(m.Data.Total)
	return before != "1" || m.Data.Total != 2
}

func (m *library[B]) InvariantLoans() bool { return !m.has("has-invariant") || m.loans != nil }

func (m *library[B]) InvariantOneBook() bool { return !m.has("one-book") || len(m.Data.Books) < 2 }

type librarySnapshot []byte

func (s librarySnapshot) Persist(sink raft.SnapshotSink) error {
	if s == nil {
		return errors.New("not ready")
	}
	_, err := sink.Write(s)
	return err
}

func (librarySnapshot) Release() {}

const libraryHeader = "v2"

func (m *library[B]) Snapshot() (raft.FSMSnapshot, error) {
	switch {
	case m.has("no-snapshots"), m.has("saves-late") && m.Data.Total < 10000,
		m.has("saves-books") && len(m.Data.Books) < 2:
		return nil, errors.New("snapshots are off")
	case m.has("not-ready"), m.has("persists-no-books") && len(m.Data.Books) > 0:
		return librarySnapshot(nil), nil
	case m.has("nil-snapshots"):
		return nil, nil
	}

	data, err := json.Marshal(savedLibrary[B]{m.Data, m.loans})
	if m.has("header") {
		data = append([]byte(libraryHeader), data...)
	}
	return librarySnapshot(data), err
}

func (m *library[B]) Restore(r io.ReadCloser) error {
	data, _ := io.ReadAll(r)
	if m.has("ignores-snapshots") {
		return nil
	}
	data, hasHeader := bytes.CutPrefix(data, []byte(libraryHeader))
	if hasHeader && !m.has("header") || !hasHeader && m.has("needs-header") {
		return errors.New("unknown format")
	}

	var saved savedLibrary[B]
	if err := json.Unmarshal(data, &saved); err != nil {
		return err
	}
	if !hasHeader && m.has("forgets-total") {
		saved.Total = 0
	}
	if !hasHeader && m.has("stamps-old") && len(saved.Books) > 0 {
		saved.Stamp = fmt.Sprint(os.Getpid())
	}
	m.Data = saved.libraryData
	if m.has("lends") && (saved.Loans != nil || m.has("nil-map")) {
		m.loans = saved.Loans
	}
	return nil
}
