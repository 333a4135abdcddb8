package workload

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math/rand/v2"
)

// Load is a user-supplied workload: the text of a workload file and the modules of its canisters. Modules of built-in
// canisters may be omitted.
type Load struct {
	Name    string
	Text    []byte
	Modules []Module
	// Generated reports that Draw has chosen the methods, not the user.
	Generated bool `json:",omitempty"`
	// Drawn has the Message.Title of each method that the user has named, and whose arguments Draw has generated.
	Drawn []string `json:",omitempty"`
	// Corpus, if not nil, holds the rehearsed sequences of a fuzzer's corpus, in a form of no lasting meaning. Clients
	// play them, and take only some messages from Text.
	Corpus []byte `json:",omitempty"`
	// State is the state that the run starts from; nil is the empty state.
	State *State `json:",omitempty"`
	// OutcallAnswers is node.Config.OutcallAnswers in a simulation.
	OutcallAnswers []byte `json:",omitempty"`
}

// Open returns the load's workload and modules. If l is nil, it returns those of the named embedded workload. Unless
// the load has a State, the caller must install the modules in order into an empty cluster.
func (l *Load) Open(embedded string) (*Workload, []Module, error) {
	if l == nil {
		l = &Load{Name: embedded}
		w, err := Embedded(embedded)
		if err != nil {
			return nil, nil, err
		}
		modules, err := CompleteModules(nil, w.Canisters())
		if err != nil {
			return nil, nil, err
		}
		for i := range modules {
			modules[i].Limits = Limits(embedded, modules[i].Name)
		}
		w, err = w.bind(modules, principalsOf(modules))
		return w, modules, err
	}
	w, err := Parse(bytes.NewReader(l.Text), l.Name)
	if err != nil {
		return nil, nil, err
	}
	modules, err := CompleteModules(l.Modules, w.Canisters())
	if err != nil {
		return nil, nil, err
	}
	var principals map[string][]byte
	if l.State == nil {
		principals = principalsOf(modules)
	}
	w, err = w.bind(modules, principals)
	return w, modules, err
}

// Canisters returns the names of the load's modules, or nil if l is nil.
func (l *Load) Canisters() (names []string) {
	if l == nil {
		return nil
	}
	for _, m := range l.Modules {
		names = append(names, m.Name)
	}
	return names
}

// Call is a method call for the function Draw to include in a load, with its relative frequency.
type Call struct {
	Message
	Weight int // how often it is sent, compared with others; at least 1
	// Draw, if set, generates each message's argument from the method's types. The module's interface must declare the
	// method.
	Draw bool
}

// generatedMessages is the number of messages in a load that Draw generates. Clients repeat them when they reach the
// end.
const generatedMessages = 500

// Draw generates a load of calls, chosen by weight in an order determined by the seed. Without calls it uses every
// exported method, as Probe does.
func Draw(name string, modules []Module, calls []Call, seed uint64) (*Load, error) {
	l := &Load{Name: name, Modules: modules, Generated: len(calls) == 0}
	for _, c := range calls {
		if c.Draw {
			l.Drawn = append(l.Drawn, c.Title())
		}
	}

	next, err := drawer(modules, calls, seed)
	if err != nil {
		return nil, err
	}
	var text bytes.Buffer
	lines := json.NewEncoder(&text)
	for range generatedMessages {
		m := next()
		line := struct {
			Canister string `json:"canister"`
			Method   string `json:"method"`
			Query    bool   `json:"query"`
			Base64   string `json:"base64"`
		}{m.Canister, m.Method, m.Query, base64.StdEncoding.EncodeToString(m.Arg)}
		before := text.Len()
		if err := lines.Encode(line); err != nil {
			return nil, err
		}
		if text.Len() > MaxBytes { // long arguments make fewer messages
			text.Truncate(before)
			break
		}
	}
	l.Text = text.Bytes()
	return l, nil
}

// drawer returns a function that generates the next message.
func drawer(modules []Module, calls []Call, seed uint64) (func() Message, error) {
	if len(calls) == 0 {
		p, err := Probe(modules, seed, 0)
		if err != nil {
			return nil, err
		}
		return p.Next, nil
	}
	random, total := rand.New(rand.NewPCG(seed, 1)), 0
	for _, c := range calls {
		total += c.Weight
	}
	return func() Message {
		at := random.IntN(total)
		for i := range calls {
			if at -= calls[i].Weight; at >= 0 {
				continue
			}
			m := calls[i].Message
			if calls[i].Draw {
				m.Arg = find(modules, m.Canister).generatedArg(m.Method, random)
			}
			return m
		}
		panic(fmt.Sprintf("%d is behind the weights of all calls", at))
	}, nil
}

// find returns the module of a canister. It panics if there is none.
func find(modules []Module, canister string) *Module {
	for i := range modules {
		if modules[i].Name == canister {
			return &modules[i]
		}
	}
	panic("no module for canister " + canister)
}
