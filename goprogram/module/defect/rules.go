package defect

import (
	"cmp"
	"regexp"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/gotrap"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// Rules judges the module of one ordinary package. A nil Rules finds no defect.
type Rules struct {
	// Accepted has the package's directives //lockstep:accept.
	Accepted *accept.Set
	// Names has those of its methods in the source.
	Names metadata.Names

	// own has the user's packages, and linked their libraries too.
	own, linked gotrap.Packages
	// described is nil if the module's interface is invalid.
	described *candid.Description
	commands  command.Methods
	// mayBeServer is set if the module has metadata.ServerLine.
	mayBeServer bool
}

// RulesOf returns the Rules of a module, or nil unless it was built from an ordinary package.
func RulesOf(wasm []byte) *Rules {
	sections := gostate.CustomSections(wasm)
	linked, isGo := sections[program.PublicSection+program.GoMetadata]
	if !isGo || sections[metadata.FSMSection] != nil {
		return nil
	}

	declared := sections[metadata.DeclarationsSection]
	r := &Rules{Accepted: accept.NewSet(metadata.ParseAccepted(declared)), linked: strings.Fields(string(linked)),
		Names: metadata.ParseNames(sections[metadata.NamesSection])}
	r.own, _ = metadata.ParseDeclarations(declared)
	r.mayBeServer = metadata.MayBeServer(declared)
	if d, err := candid.Parse(string(sections[program.PublicSection+"candid:service"])); err == nil {
		r.described = d
		r.commands = command.Load(sections[command.Section], d)
	}
	return r
}

// Trap is a trap that shows a defect.
type Trap struct {
	// Finding is its name. Its Line accepts it.
	accept.Finding
	// Place is the user's innermost line, or "".
	Place string
	// IsAccepted is set if a directive covers it.
	IsAccepted bool
	// IsNilDereference is set if a generated nil pointer would excuse it (see Rules.HasNil).
	IsNilDereference bool
}

var (
	// runtimeError matches the texts of the runtime.Error values that a program can cause.
	runtimeError = regexp.MustCompile(`^panic: (runtime error: |interface conversion: |assignment to entry in nil map|` +
		`close of (nil|closed) channel|send on closed channel|makechan: size out of range|` +
		`runtime: allocation size out of range|hash of unhashable type: )|` + nilReceiver)
	nilDereference = regexp.MustCompile(`^panic: runtime error: invalid memory address|` + nilReceiver)
	// lockMisuse matches the fatal errors of package sync, such as an Unlock without a Lock.
	lockMisuse = regexp.MustCompile(`(?m)(^|standard error: )fatal error: sync: `)
)

const (
	nilReceiver = `^panic: value method \S+ called using nil `
	// ownNilPanic is the program's own panic(nil).
	ownNilPanic = "panic: runtime error: panic called with nil argument"
)

// IsOwnPanic reports whether the text of a trap is that of the program's own panic, which is no defect.
func IsOwnPanic(trap string) bool {
	isRuntimeError := runtimeError.MatchString(trap) && !strings.HasPrefix(trap, ownNilPanic)
	return strings.HasPrefix(trap, "panic: ") && !isRuntimeError
}

// Judge returns the defect that the text of a trap shows, if any. export is the method's name in the module.
func (r *Rules) Judge(export, trap string) (_ Trap, isDefect bool) {
	if r == nil {
		return Trap{}, false
	}

	text, frames := r.linked.SplitTrap(trap)
	method := r.Names.Method(export)
	isPanic := strings.HasPrefix(text, "panic: ")
	isRuntimeError := isPanic && !IsOwnPanic(text)

	var t Trap
	switch {
	case !isPanic && (strings.Contains(text, codec.MarshalTrap) || strings.Contains(text, codec.UnsendableTrap)):
		t.Finding = accept.In(accept.Result, method)
		_, cause, _ := strings.Cut(text, codec.MarshalTrap) // it may be a marshaler's panic
		t.IsNilDereference = nilDereference.MatchString(cause)
	case isRuntimeError || (!isPanic && lockMisuse.MatchString(text)):
		// SplitTrap finds no frames in a text whose end a history has cut off.
		function, places := r.own.OwnFrames(text + ", " + strings.Join(frames, ", "))
		t.Finding = accept.In(accept.RuntimeError, cmp.Or(function, method))
		t.Place = cmp.Or(places...)
		t.IsNilDereference = nilDereference.MatchString(text)
	default:
		return Trap{}, false
	}

	t.IsAccepted = r.Accepted.Accepts(t.Finding)
	if mayBeRaft := t.IsNilDereference && r.mayBeServer; mayBeRaft && !t.IsAccepted {
		return Trap{}, false
	}
	return t, true
}
