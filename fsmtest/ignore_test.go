package fsmtest_test

import (
	"encoding/json"
	"io"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest"
)

// tablesMachine leaves the table "stats" out of its snapshot on purpose. With loses, Restore drops the users too.
type tablesMachine struct {
	tables map[string]map[string]int
	loses  bool
}

func emptyTables() map[string]map[string]int {
	return map[string]map[string]int{"users": {}, "stats": {}}
}

func (m *tablesMachine) Apply(l *raft.Log) any {
	m.tables["users"][string(l.Data)]++
	m.tables["stats"]["applied"]++
	return nil
}

func (m *tablesMachine) Snapshot() (raft.FSMSnapshot, error) { return asJSON(m.tables["users"]) }

func (m *tablesMachine) Restore(from io.ReadCloser) error {
	users := map[string]int{}
	err := json.NewDecoder(from).Decode(&users)
	if m.tables = emptyTables(); !m.loses {
		m.tables["users"] = users
	}
	return err
}

func TestIgnore(t *testing.T) {
	for name, tc := range map[string]struct {
		loses  bool
		ignore []string
		says   []string
		note   string
	}{
		"advice":       {says: []string{"Ignore: []string{`tables[\"stats\"]`}"}},
		"key":          {ignore: []string{`tables["stats"]`}},
		"key and star": {ignore: []string{`tables["stats"][*]`}},
		"star and key": {ignore: []string{`tables[*]["applied"]`}},
		"other table":  {loses: true, ignore: []string{`tables["stats"]`}, says: []string{"`tables[\"users\"]`"}},
		"too wide": {loses: true, ignore: []string{"tables[*]"}, says: []string{"Options.Ignore hides"},
			note: "nothing is left"},
		"wide and fine": {ignore: []string{"tables[*]"}, note: "nothing is left to compare"},
		"no match": {ignore: []string{`tables["stats"]`, "tables.stats"},
			note: `"tables.stats" of Options.Ignore has matched`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			heard := heardOf(t, fsmtest.Options{Ignore: tc.ignore, New: func(testing.TB) raft.FSM {
				return &tablesMachine{emptyTables(), tc.loses}
			}})
			wantFailure(t, heard, tc.says...)
			if notes := strings.Join(heard.notes, "\n"); !strings.Contains(notes, tc.note) ||
				tc.note == "" && notes != "" {
				t.Errorf("notes %q, want %q", notes, tc.note)
			}
		})
	}
}

// gaugesMachine has many gauges, which are not in its snapshot. Restore also loses the total, by mistake.
type gaugesMachine struct {
	gauges [300]string
	total  int
}

func (m *gaugesMachine) Apply(*raft.Log) any {
	for i := range m.gauges {
		m.gauges[i] = strconv.Itoa(m.total)
	}
	m.total++
	return nil
}

func (m *gaugesMachine) Snapshot() (raft.FSMSnapshot, error) { return written(""), nil }

func (m *gaugesMachine) Restore(io.ReadCloser) error {
	*m = gaugesMachine{}
	return nil
}

func TestManyIgnoredDifferencesHideNoOther(t *testing.T) {
	t.Parallel()
	heard := heardOf(t, fsmtest.Options{Ignore: []string{"gauges"},
		New: func(testing.TB) raft.FSM { return &gaugesMachine{} }})
	wantFailure(t, heard, "total:")
}

// lineMachine keeps its last command. Restore cuts it at a line break.
type lineMachine struct{ text string }

func (*lineMachine) init()                                 {}
func (m *lineMachine) Apply(l *raft.Log) any               { m.text = string(l.Data); return nil }
func (m *lineMachine) Snapshot() (raft.FSMSnapshot, error) { return written(m.text), nil }

func (m *lineMachine) Restore(from io.ReadCloser) error {
	all, err := io.ReadAll(from)
	m.text, _, _ = strings.Cut(string(all), "\n")
	return err
}

func TestReportShowsTheCause(t *testing.T) {
	for name, tc := range map[string]struct {
		command string
		says    []string
	}{
		"line break": {"a\nb", []string{`1  "a\nb"`}},
		"binary": {strings.Repeat("\xa5Field\x00", 40) + "\n\xa3key",
			[]string{`1  "\xa5Field\x00`, `before:  ...`, `Field\x00\n\xa3key"` + "\n        after:",
				`Field\x00"` + "\n"}},
	} {
		t.Run(name, func(t *testing.T) {
			command := func(*rand.Rand) []byte { return []byte(tc.command) }
			wantFailure(t, heardOf(t, fsmtest.Options{New: plain[lineMachine], Command: command}), tc.says...)
		})
	}
}

type nilSnapshotMachine struct{ toy }

func (*nilSnapshotMachine) Snapshot() (raft.FSMSnapshot, error) { return nil, nil }

func TestOneErrorIsToldOnce(t *testing.T) {
	heard := heardOf(t, fsmtest.Options{New: plain[nilSnapshotMachine], Command: toyCommand})
	if wantFailure(t, heard, "no command is needed"); len(heard.failures) != 1 {
		t.Errorf("%d failures: %q", len(heard.failures), heard.failures)
	}
}
