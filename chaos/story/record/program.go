package record

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	wasmprogram "github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
	"github.com/lockstep-raft/lockstep/goprogram/module/calltext"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate/statesource"
	"github.com/lockstep-raft/lockstep/goprogram/module/gotrap"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// program is what a module says about its calls and its state.
type program struct {
	// layout reads the state. If it is nil, err says why.
	layout *gostate.Program
	err    error

	// service is the Candid interface with Go's names, or nil. methods maps the module's names to those.
	service  *candid.Description
	methods  map[string]string
	packages gotrap.Packages
	commands command.Methods
	style    calltext.Style
	isFSM    bool
}

// programs reads each module once.
type programs struct {
	day    time.Time
	byHash map[canister.ModuleHash]*program
}

// of returns the program of c, which may be nil.
func (ps *programs) of(c *statesource.Canister) *program {
	if c == nil {
		return &program{err: gostate.ErrNotGo}
	}
	if ps.byHash[c.Hash] == nil {
		ps.byHash[c.Hash] = readProgram(c)
	}
	return ps.byHash[c.Hash]
}

func readProgram(c *statesource.Canister) *program {
	module, err := c.Module()
	if err != nil {
		return &program{err: err}
	}
	p := new(program)
	p.layout, p.err = gostate.ReadProgram(module)
	p.style.Go = p.isGo()

	sections := gostate.CustomSections(module)
	names := metadata.ParseNames(sections[metadata.NamesSection])
	p.methods = names.Methods
	p.isFSM = sections[metadata.FSMSection] != nil
	p.packages = strings.Fields(string(sections[wasmprogram.PublicSection+gobuild.Metadata]))
	if service, err := candid.Parse(string(sections[wasmprogram.PublicSection+"candid:service"])); err == nil {
		p.commands = command.Load(sections[command.Section], service)
		p.style.ConstantName = new(hints.InSections(sections, service)).ConstantName
		names.Rename(service)
		p.service = service
	}
	return p
}

func (p *program) isGo() bool { return !errors.Is(p.err, gostate.ErrNotGo) }

// describe returns a step without its time and fields.
func (ps *programs) describe(e *entry) story.Step {
	step := story.Step{Number: e.Number, Text: e.Text, Details: limited(e.Parts, maxDetails, "part")}
	p := ps.of(statesource.Named(e.after.Canisters, e.Canister))

	if e.Method != "" {
		method := cmp.Or(p.methods[e.Method], e.Method)
		step.Text = p.style.Call(method, e.Arg, p.service)
		text := p.commands[e.Method].Text
		if p.isFSM && e.Method == metadata.ApplyExport {
			text = p.commands[e.Method].EntryText
		}
		if decoded := text(e.Arg); decoded != "" {
			step.Text = calltext.Plain(method) + decoded
		}
		step.Text = ps.withoutDay(step.Text)
		if len(e.after.Canisters) > 1 {
			step.Text = e.Canister + "." + step.Text
		}
		if e.Times > 1 {
			step.Text += fmt.Sprintf(", %d times", e.Times)
		}
		step.Result = ps.resultText(p, method, e)
	}

	log, printedFrames := p.packages.SplitLog(e.Log)
	step.Log = limited(log, maxLogLines, "line")
	if e.Result.Status == fsm.StatusTrapped {
		text, frames := p.packages.SplitTrap(e.Result.Text)
		if len(printedFrames) > len(frames) {
			frames = printedFrames
		}
		step.Result = shortened(text)
		step.Details = append(step.Details, limited(frames, maxDetails, "frame")...)
	}
	return step
}

func (ps *programs) resultText(p *program, method string, e *entry) string {
	r := &e.Result
	isProperty := e.Number == 0
	switch {
	case r.Status == fsm.StatusRejected && isProperty:
		return "error: " + shortened(r.Text)
	case r.Status != fsm.StatusReplied:
		return strings.TrimSuffix(r.Status.String()+": "+shortened(r.Text), ": ")
	case callresult.Of(r.Status.String(), r.Reply, nil) == callresult.ErrorReply:
		return "error: " + p.style.Reply(method, r.Reply, p.service)
	}
	return ps.withoutDay(p.style.Reply(method, r.Reply, p.service))
}

// stringOrTime matches a quoted string, or a time with its day and its clock as groups.
var stringOrTime = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|\b(\d{4}-\d\d-\d\d)T(\d\d:\d\d:\d\d(?:\.\d+)?)Z`)

// withoutDay makes the times among values read as those of fields do.
func (ps *programs) withoutDay(values string) string {
	return stringOrTime.ReplaceAllStringFunc(values, func(match string) string {
		if groups := stringOrTime.FindStringSubmatch(match); groups[1] == ps.day.Format(time.DateOnly) {
			return groups[2]
		}
		return match
	})
}
