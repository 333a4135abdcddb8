package dryrun

import (
	"errors"
	"reflect"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/candidjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

const (
	// maxCalls bounds the calls of one method.
	maxCalls = 200
	// The queries share these equally in each version, and so do the updates.
	totalCalls      = 4000
	totalFuel       = 20_000_000_000
	totalReplyBytes = 16 << 20
	// callFuel bounds a call of the old version. The new one gets twice as much, so that a call near the limit does not
	// look changed.
	callFuel = 1_000_000_000

	// listedAnswers bounds the examples of a method's changed answers, and of its panics.
	listedAnswers = 3
)

// probe is the calls of one method.
type probe struct {
	Method
	export   string // the method's name in the modules
	isUpdate bool
	calls    []*call
	// unordered is learned as the upgrade is repeated.
	unordered unordered
	// members has the paths of the structs' members in the old answers in JSON, without keys and indices.
	members map[string]bool
}

// side is an index in the arrays of a call.
type side int

const (
	beforeUpgrade side = iota
	afterUpgrade
)

// call is one list of arguments, as each version takes it and answers it.
type call struct {
	args [2][]byte
	// keepsNames is set if the new version's parameters have all fields of the argument, by their names in Go.
	keepsNames bool
	// json, unless it is nil, is sent to both versions in place of args.
	json    []byte
	results [2]fsm.Result
	answers [2]any
}

func (c *call) panicsNewly() bool {
	return c.results[afterUpgrade].Status == fsm.StatusTrapped && c.results[beforeUpgrade].Status != fsm.StatusTrapped
}

func (p *probe) addGap(text string) {
	if !slices.Contains(p.Gaps, text) {
		p.Gaps = append(p.Gaps, text)
	}
}

// addAnswerGap is addGap for a gap in the comparison of answers, which updates lack.
func (p *probe) addAnswerGap(text string) {
	if !p.isUpdate {
		p.addGap(text)
	}
}

// compareBehavior calls both versions with values from the state.
func (r *rehearsal) compareBehavior() (err error) {
	if r.rows, err = r.old.state.SampleRecords(maxCalls * attemptsPerArgument); err != nil {
		return err
	}
	if len(r.rows) == 0 {
		r.rows = append(r.rows, nil)
	}
	r.old.shared = sharedEnums(r.old.enums, r.next.enums)
	r.next.shared = sharedEnums(r.next.enums, r.old.enums)

	if err := r.tryUpdates(); err != nil {
		return err
	}
	return r.askQueries()
}

// newProbe prepares the calls of one of so many methods. Their arguments are those of a client of the version from.
func (r *rehearsal) newProbe(from *version, export string, methods int) *probe {
	p := &probe{Name: from.sourceName(export), export: export, unordered: unordered{}}
	if slices.Contains(r.next.module.NeedGoValues, export) {
		p.addGap("it seems to expect Go types, which JSON cannot make")
		return p
	}

	oldTypes, newTypes := from.signature(export).Args, r.next.signature(export).Args
	for _, list := range r.arguments(from, export, min(maxCalls, max(totalCalls/methods, 1))) {
		oldArg, err := candidjson.Encode(clientjson.Literal(list), oldTypes)
		if err != nil {
			continue
		}

		named := conform(list, tupleOf(oldTypes), from.toName)
		conformed := conversion{integer: r.next.toNumber, otherNames: r.formerNames}.conform(named, tupleOf(newTypes))
		newArg, err := candidjson.Encode(clientjson.Literal(conformed), newTypes)
		if err != nil {
			p.addGap("its parameters have changed")
			continue
		}

		// The two differ if the new types lack a field under its old name.
		keepsNames := reflect.DeepEqual(conform(list, tupleOf(oldTypes), keepInteger),
			conform(list, tupleOf(newTypes), keepInteger))
		p.calls = append(p.calls, &call{args: [2][]byte{oldArg, newArg}, keepsNames: keepsNames})
	}

	if len(p.calls) == 0 && len(p.Gaps) == 0 {
		p.addGap("no argument was found")
	}
	return p
}

// callAll makes the calls of one side in a state. It removes those that exceed their method's share of the limits.
func (r *rehearsal) callAll(probes []*probe, s side, state fsm.SavedState) error {
	if err := r.enter(state); err != nil {
		return err
	}

	for _, p := range probes {
		fuel, replyBytes := totalFuel/int64(len(probes)), totalReplyBytes/len(probes)
		var made []*call
		for _, c := range p.calls {
			if fuel <= 0 || replyBytes <= 0 {
				break
			}
			result, err := r.sendInEitherForm(p, c, s)
			if err != nil {
				return err
			}
			fuel -= int64(result.Fuel)
			replyBytes -= len(result.Reply)

			c.results[s] = result
			if s == afterUpgrade || result.Status != fsm.StatusOutOfFuel {
				made = append(made, c)
			}
		}

		if len(made) < len(p.calls) {
			p.addGap("calls were left out for their cost")
		}
		p.calls = made
		p.Calls = len(made)
	}
	return nil
}

// send makes one side of a call in the current state, which it leaves unchanged.
func (r *rehearsal) send(p *probe, c *call, s side) (result fsm.Result, err error) {
	name, caller := r.report.Name, r.Upgrade.Caller
	maxFuel := [...]uint64{beforeUpgrade: callFuel, afterUpgrade: 2 * callFuel}[s]
	arg := c.args[s]
	if c.json != nil {
		arg = c.json
	}

	if p.isUpdate {
		result, err = r.sendAndUndo(fsm.Message{Kind: fsm.KindUpdate, Canister: name, Method: p.export, Arg: arg,
			Caller: caller}, maxFuel)
	} else {
		query := fsm.Query{Canister: name, Method: p.export, Arg: arg, Caller: caller}
		result, err = r.explorer.Query(query, maxFuel)
	}
	if errors.Is(err, fsm.ErrMaxFuel) {
		return fsm.Result{Status: fsm.StatusOutOfFuel, Fuel: maxFuel}, nil
	}
	result.Reply = slices.Clone(result.Reply)
	return result, err
}

func (r *rehearsal) sendAndUndo(update fsm.Message, maxFuel uint64) (fsm.Result, error) {
	saved := r.explorer.Save()
	step, err := r.explorer.Send(update, fsm.Steering{MaxFuel: maxFuel})
	if err != nil {
		return fsm.Result{}, err
	}
	if err := r.explorer.Restore(saved); err != nil {
		return fsm.Result{}, err
	}
	r.collectIfDue()
	return step.Result, nil
}

// garbagePages is the growth, in pages, after which undone states are freed.
const garbagePages = 16 << 10

func (r *rehearsal) collectIfDue() {
	if r.explorer.Pages() < r.livePages+garbagePages {
		return
	}

	keep := []fsm.SavedState{r.old.saved, r.next.saved}
	if r.fresh != nil {
		keep = append(keep, *r.fresh)
	}
	r.explorer.Collect(keep)
	r.livePages = r.explorer.Pages()
}

// reportPanics counts the new panics among a method's calls, and lists the first with each text.
func (r *rehearsal) reportPanics(p *probe) {
	for _, c := range p.calls {
		if !c.panicsNewly() {
			continue
		}
		p.Panics++
		p.Suspect = p.Suspect || r.mayComeFromAddedField(c)

		example := Answer{Call: r.callText(p, c), After: display.Shortened(panicText(c))}
		if !p.isUpdate {
			example.Before = answerText(c.answers[beforeUpgrade])
		}
		isListed := slices.ContainsFunc(p.Examples, func(a Answer) bool { return a.After == example.After })
		if !isListed && len(p.Examples) < listedAnswers {
			p.Examples = append(p.Examples, example)
		}
	}
}

// panicText returns the new version's trap, from the word "panic" on.
func panicText(c *call) string {
	text := c.results[afterUpgrade].Text
	return text[max(strings.Index(text, "panic: "), 0):]
}

func (r *rehearsal) callText(p *probe, c *call) string {
	if c.json != nil {
		return r.old.printer.Call(p.export, c.args[beforeUpgrade])
	}
	return r.next.printer.Call(p.export, c.args[afterUpgrade])
}

// noteFailures adds a gap if no call has got past the method's checks of its arguments.
func (r *rehearsal) noteFailures(p *probe) {
	isInformative := func(c *call) bool {
		answer := c.answers[afterUpgrade]
		if p.isUpdate { // its answers are not compared, and the old version may lack it
			answer = r.next.answer(p.export, c.results[afterUpgrade])
		}
		_, failed := answer.(note)
		return !failed || c.panicsNewly()
	}
	if len(p.calls) > 0 && !slices.ContainsFunc(p.calls, isInformative) {
		p.addGap("every call has failed")
	}
}
