package history

import (
	"bufio"
	"fmt"
	"io"
	"sync"
)

// Log is a history in memory.
type Log struct {
	Header Header
	Events []Event
	// Cut is set by a reader that found an unfinished last line and left it out: the recording program was killed.
	Cut bool
}

// RecorderConfig configures where a Recorder sends events.
type RecorderConfig struct {
	Header Header
	// Out receives the history as JSON Lines, buffered until Flush; it may be nil. Faults receives a copy of the
	// FaultBegin and FaultEnd lines.
	Out, Faults io.Writer
	// Unbuffered writes each event at once, for a process that a panic may end before Flush.
	Unbuffered bool
	// Keep holds the events in memory as well.
	Keep bool
	// Observe is called for each event, serially and in history order. It must not call the Recorder or retain the
	// pointer.
	Observe func(*Event)
	// Judge, unless it is nil, is called like Observe and after it. An event that it returns is recorded next.
	Judge func(*Event) (_ Event, follows bool)
	// MaxEvents is the number of events beyond which recording fails; 0 means DefaultMaxEvents.
	MaxEvents int
}

// DefaultMaxEvents bounds a history: about 20 GB of text.
const DefaultMaxEvents = 100_000_000

// Recorder records the events of a run. It is safe for concurrent use.
type Recorder struct {
	cfg RecorderConfig

	mu          sync.Mutex
	out, faults *bufio.Writer
	line        []byte
	event       Event // the one being recorded
	log         Log
	events      int
	err         error
}

// NewRecorder begins a history.
func NewRecorder(c RecorderConfig) (*Recorder, error) {
	if c.MaxEvents == 0 {
		c.MaxEvents = DefaultMaxEvents
	}
	if c.Header.Format != oldestFormat {
		c.Header.Format = format
	}
	if err := c.Header.validate(); err != nil {
		return nil, err
	}
	c.Header = c.Header.withShortCommands()
	r := &Recorder{cfg: c, log: Log{Header: c.Header}}
	line, err := encodeHeader(c.Header)
	if err != nil {
		return nil, err
	}
	room := 1 << 16
	if c.Unbuffered {
		room = 1 // a line that does not fit is written through
	}
	for _, o := range []struct {
		to  io.Writer
		buf **bufio.Writer
	}{{c.Out, &r.out}, {c.Faults, &r.faults}} {
		if o.to == nil {
			continue
		}
		*o.buf = bufio.NewWriterSize(o.to, room)
		if _, err := (*o.buf).Write(line); err != nil {
			return nil, err
		}
	}
	return r, nil
}

// Add records an event. After an invalid event or a write error it drops all further events, and Flush returns the
// error.
func (r *Recorder) Add(e Event) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.addAndObserve(e)
	if r.err != nil || r.cfg.Judge == nil {
		return
	}
	if judged, follows := r.cfg.Judge(&r.event); follows {
		r.addAndObserve(judged)
	}
}

func (r *Recorder) addAndObserve(e Event) {
	if r.err != nil {
		return
	}
	e.Text = e.Text[:min(len(e.Text), MaxText)]
	r.event = e
	if r.err = r.add(&r.event); r.err == nil && r.cfg.Observe != nil {
		r.cfg.Observe(&r.event)
	}
}

func (r *Recorder) add(e *Event) error {
	if err := e.Validate(); err != nil {
		return err
	}
	if err := e.checkFormat(r.cfg.Header.Format); err != nil {
		return err
	}
	if int(e.Node) > r.cfg.Header.Replicas || int(e.Peer) > r.cfg.Header.Replicas {
		return fmt.Errorf("event %s of node %d, peer %d: there are %d replicas", e.Kind, e.Node, e.Peer, r.cfg.Header.Replicas)
	}
	if r.events++; r.events > r.cfg.MaxEvents {
		return fmt.Errorf("more than %d events", r.cfg.MaxEvents)
	}
	if r.cfg.Keep {
		r.log.Events = append(r.log.Events, *e)
	}
	if r.out == nil && r.faults == nil {
		return nil
	}
	r.line = appendEvent(r.line[:0], e)
	if r.out != nil {
		if _, err := r.out.Write(r.line); err != nil {
			return err
		}
	}
	if r.faults != nil && (e.Kind == FaultBegin || e.Kind == FaultEnd) {
		if _, err := r.faults.Write(r.line); err != nil {
			return err
		}
	}
	return nil
}

// Flush writes what is buffered and returns the first error of the recording. A history whose Flush failed is
// incomplete and must not be checked.
func (r *Recorder) Flush() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, w := range []*bufio.Writer{r.out, r.faults} {
		if w == nil {
			continue
		}
		if err := w.Flush(); err != nil && r.err == nil {
			r.err = err
		}
	}
	if r.err != nil {
		return fmt.Errorf("record history: %w", r.err)
	}
	return nil
}

// Log returns the events kept so far. It shares them with the Recorder, which only appends.
func (r *Recorder) Log() *Log {
	r.mu.Lock()
	defer r.mu.Unlock()
	l := r.log
	return &l
}
