package logtap

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"runtime"
	"slices"
	"sync"
	"time"
	"weak"
)

const (
	// MaxEntryBytes limits the data of an entry. Tests send huge ones on purpose, which would take all of a search.
	// MaxNativeEntryBytes is the limit for the native judge. It is above the size at which servers split a command.
	MaxEntryBytes, MaxNativeEntryBytes = 16 << 10, 1 << 20
	// MaxEntries limits the entries of one machine, and MaxLogBytes the log of one process.
	MaxEntries, MaxLogBytes = 1000, 16 << 20
)

// Line is a line of the log, in JSON.
type Line struct {
	// Machine numbers the machines of one process.
	Machine int
	Index   uint64
	Data    []byte
	// These are only set for the native judge. Label is the argument of Enter.
	Label      string    `json:",omitempty"`
	Term       uint64    `json:",omitempty"`
	Extensions []byte    `json:",omitempty"`
	Time       time.Time `json:",omitzero"`
	// Oversized is set in place of Data. Cut is set in place of an entry, and all later ones of the machine.
	Oversized, Cut bool `json:",omitempty"`
}

// create creates the log. A generated file sets it, unless the process is to log nothing.
var create func() (*os.File, error)

// machine is one instance of the raft.FSM.
type machine struct {
	label           string
	number, entries int
}

// labeled is a key that tells a machine from one that it wraps, although both have one address or one goroutine.
type labeled[T comparable] struct {
	label string
	value T
}

var (
	mu      sync.Mutex
	log     *os.File
	written int
	ended   bool
	// A weak pointer differs from that to an earlier object at the same address.
	machines = map[labeled[weak.Pointer[byte]]]*machine{}
	// running has the outermost call of each goroutine.
	running = map[labeled[string]]call{}
)

// call is a call of Apply or ApplyBatch.
type call struct {
	machine *machine
	// batch has the entries of ApplyBatch.
	batch []reflect.Value
}

// Enter logs the argument of Apply or ApplyBatch: a *raft.Log, or a slice of them. It does so at once, since the method
// may change the entry or end the process. The caller defers leave.
//
// label names the type of the machine for the native judge, and is "" for a module.
func Enter(label string, receiver, argument any) (leave func()) {
	if create == nil {
		return func() {}
	}
	goroutine := labeled[string]{label, goroutineID()}
	mu.Lock()
	defer mu.Unlock()

	// The two methods may call each other, and a replay repeats those calls.
	if _, nested := running[goroutine]; nested || ended {
		return func() {}
	}

	c := call{machine: machineOf(label, reflect.ValueOf(receiver))}
	if v := reflect.ValueOf(argument); v.Kind() == reflect.Slice {
		for i := range v.Len() {
			c.batch = append(c.batch, reflect.ValueOf(v.Index(i).Interface()))
			c.machine.add(v.Index(i))
		}
	} else if !c.machine.isInBatch(v) {
		c.machine.add(v)
	}

	running[goroutine] = c
	return func() {
		mu.Lock()
		defer mu.Unlock()
		delete(running, goroutine)
	}
}

// isInBatch reports whether a running ApplyBatch has logged the entry. It may call Apply from other goroutines.
func (m *machine) isInBatch(entry reflect.Value) bool {
	for _, c := range running {
		if c.machine == m && entry.Kind() == reflect.Pointer && slices.ContainsFunc(c.batch, entry.Equal) {
			return true
		}
	}
	return false
}

func machineOf(label string, receiver reflect.Value) *machine {
	key := labeled[weak.Pointer[byte]]{label, weak.Make(addressOf(receiver))}
	if machines[key] == nil {
		machines[key] = &machine{label: label, number: len(machines)}
	}
	return machines[key]
}

// addressOf returns the address that identifies a receiver, or nil. For a struct, that is its first pointer or map.
func addressOf(v reflect.Value) *byte {
	switch v.Kind() {
	case reflect.Pointer, reflect.Map:
		return (*byte)(v.UnsafePointer())
	case reflect.Interface:
		return addressOf(v.Elem())
	case reflect.Struct:
		for i := range v.NumField() {
			if address := addressOf(v.Field(i)); address != nil {
				return address
			}
		}
	}
	return nil
}

// add logs an entry if it is a command. It reads the fields by name, since a program may have its own copy of raft.
func (m *machine) add(entry reflect.Value) {
	entry = reflect.Indirect(entry)
	if !entry.IsValid() || ended || m.entries > MaxEntries {
		return
	}
	if kind := entry.FieldByName("Type"); kind.IsValid() && !kind.IsZero() { // raft.LogCommand is 0
		return
	}

	m.entries++
	line, limit := m.lineOf(entry)

	// In JSON, an entry is less than twice as long.
	ended = written > MaxLogBytes-2*limit
	switch {
	case ended || m.entries > MaxEntries:
		line = Line{Machine: m.number, Index: line.Index, Cut: true}
	case len(line.Data)+len(line.Extensions) > limit:
		line = Line{Machine: m.number, Index: line.Index, Oversized: true}
	}

	if err := write(line); err != nil {
		ended = true
		fmt.Fprintln(os.Stderr, "lockstep: further entries are not recorded:", err)
	}
}

// lineOf returns the line for an entry, and the most bytes that it may have. Old versions of raft lack Extensions.
func (m *machine) lineOf(entry reflect.Value) (line Line, limit int) {
	line = Line{Machine: m.number, Data: entry.FieldByName("Data").Bytes()}
	if index := entry.FieldByName("Index"); index.CanUint() {
		line.Index = index.Uint()
	}
	if m.label == "" {
		return line, MaxEntryBytes
	}

	line.Label = m.label
	line.Time = time.Now()
	if term := entry.FieldByName("Term"); term.CanUint() {
		line.Term = term.Uint()
	}
	if extensions := entry.FieldByName("Extensions"); extensions.IsValid() {
		line.Extensions, _ = extensions.Interface().([]byte)
	}
	return line, MaxNativeEntryBytes
}

func write(line Line) (err error) {
	if log == nil {
		if log, err = create(); err != nil {
			return err
		}
	}

	text, _ := json.Marshal(line) // its fields always marshal
	n, err := log.Write(append(text, '\n'))
	written += n
	return err
}

// goroutineID returns the number in the first line of a stack trace: "goroutine 7 [running]:".
func goroutineID() string {
	var trace [32]byte
	return string(bytes.Fields(trace[:runtime.Stack(trace[:], false)])[1])
}
