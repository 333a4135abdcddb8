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
	// MaxEntryBytes limits the data of an entry. Tests send huge entries on purpose, which would take all of a search.
	MaxEntryBytes = 16 << 10
	// MaxNativeEntryBytes is the limit for the native judge. It is above the size at which servers split a command.
	MaxNativeEntryBytes = 1 << 20
	// MaxEntries limits the entries of one machine.
	MaxEntries = 1000
	// MaxLogBytes limits the log of one process.
	MaxLogBytes = 16 << 20
)

// Line describes one entry that a raft.FSM has applied. The log of a process has one Line on each line, in JSON.
type Line struct {
	// Machine is the number of the raft.FSM instance within the process.
	Machine int
	Index   uint64
	Data    []byte
	// Label, Term, Extensions and Time are only set for the native judge. Label is the argument of Enter.
	Label      string    `json:",omitempty"`
	Term       uint64    `json:",omitempty"`
	Extensions []byte    `json:",omitempty"`
	Time       time.Time `json:",omitzero"`
	// Oversized is set, and Data left out, if the entry is too large.
	Oversized bool `json:",omitempty"`
	// Cut is set if a limit leaves out this entry, and all later entries of the machine.
	Cut bool `json:",omitempty"`
}

// create creates the log file. A file that package record generates sets it. It is nil if the process is to log
// nothing.
var create func() (*os.File, error)

// machine is one instance of the raft.FSM.
type machine struct {
	// label is the argument of Enter.
	label string
	// number is Line.Machine.
	number int
	// entries counts the commands that the machine has got, up to MaxEntries+1.
	entries int
}

// labeled is a map key that includes the label of a machine's type. A machine and another that it wraps may have the
// same address and run on the same goroutine, but their labels differ.
type labeled[T comparable] struct {
	label string
	value T
}

var (
	// mu guards the variables below.
	mu sync.Mutex
	// log is nil until the first line is written.
	log *os.File
	// written counts the bytes in log.
	written int
	// ended is set once log is full, or a write has failed.
	ended bool
	// machines has each machine, by its address. A weak pointer does not keep the machine alive, and differs from a
	// weak pointer to an earlier object at the same address.
	machines = map[labeled[weak.Pointer[byte]]]*machine{}
	// running has the outermost call of each goroutine, by the goroutine's ID.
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

	// Apply and ApplyBatch may call each other. Only the outer call is logged, since its replay repeats the inner one.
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

// isInBatch reports whether a running ApplyBatch has already logged the entry. ApplyBatch may call Apply from other
// goroutines, where the call does not look nested.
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

	// Stop while the largest entry still fits. JSON makes an entry less than twice as long.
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
