package fsmbuild

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/types"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/fsmgen"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/probe"
	"github.com/lockstep-raft/lockstep/fuzz/native/record"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/raftfsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// This file turns the inspection of the source into the facts of fsmprogram.Program. Most analyses run inside Try,
// which turns a panic into a warning, so each fact first gets a value that is safe if its analysis fails.

// findMachine chooses the Apply and ApplyBatch methods that get a tap, which logs their entries while tests are
// recorded. It also notes whether the machine's type is a guess, and which package has its Apply.
func (b *Built) findMachine(in *gobuild.Inspection) {
	b.taps = &record.Taps{ModulePath: in.Package.Module.Path, ModuleDir: in.Package.Module.Dir}
	isTapped := map[*ast.FuncDecl]bool{}
	for _, m := range in.Appliers {
		for _, method := range []*types.Func{m.Apply, m.ApplyBatch} {
			// A wrapper may have its own Apply, and the ApplyBatch of the machine that it embeds.
			decl := in.Source.FuncDecl(method)
			if decl == nil || isTapped[decl] {
				continue
			}
			isTapped[decl] = true
			tap := record.NewTap(m.DynamicName(), in.Position(method.Pos()).Filename, method)
			b.taps.Methods = append(b.taps.Methods, tap)
		}
	}

	if in.IsGuess {
		b.guess = &typeGuess{known: in.Known}
		if in.Result != nil {
			b.guess.name = in.Result.DynamicName()
		}
	}
	if !b.recordsTests() {
		return
	}
	if in.Appliers == nil {
		in.Warn(in.Function.Pos(), "no entries can be recorded, since the machine's Apply is in none of your modules: "+
			"give a type of yours a method Apply that calls it")
		return
	}

	apply := in.Appliers[0].Apply
	if dir := in.Source.PackageAt(apply.Pos()).Dir; dir != in.Package.Dir {
		b.applyDir = dir
	}
	if in.Source.IsTest(apply.Pos()) {
		b.Caveats = append(b.Caveats, "the Apply of "+in.Appliers[0].DynamicName()+" is in a test file")
	}
}

// findFormat sets the functions of b.Program that describe, rewrite and generate commands, and returns the commands'
// inferred forms. isComplete reports whether the types of all their parts are known.
func (b *Built) findFormat(o *overlay) (_ *command.Entries, isComplete bool) {
	entries := &command.Entries{}
	o.Try("the format of the commands", func() { entries = command.NewEntries(o.Commands) })
	isComplete = o.Commands != nil && o.Commands.Unknown == ""
	b.Program.Describe = func(data []byte) string { return describe(entries, isComplete, data) }
	b.Program.Renamings = entries.Renamings
	b.Program.Rewrite = entries.Rewrite
	b.Program.KeepsGuess = entries.KeepsGuess
	o.Try("the constants", func() { b.Program.NewGenerator = fsmgen.Constructor(entries, o.Hints()) })
	return entries, isComplete
}

// findKinds sets the kinds of command. They are the branches of Apply, such as the cases of a switch, which get probes
// that report when they run. Without such branches, they are the inferred forms of the commands.
func (b *Built) findKinds(o *overlay) {
	entries, isComplete := b.findFormat(o)

	var branches, widest []raftfsm.Branch
	o.Try("the kinds of command", func() { branches, widest = o.Kinds(), o.LargestDispatch() })
	for i, branch := range branches {
		b.Program.Kinds = append(b.Program.Kinds, shortName(branch.Name))
		o.addKindProbe(branch.Body[0].Pos(), i)
	}
	o.Try("the rejections of entries", func() { o.addRejectionProbes(branches) })
	if branches == nil && isComplete {
		b.useFormsAsKinds(entries)
	}

	// The kinds are a guess. The branches of the widest single choice are a second guess, by which a search may pass
	// too.
	isSame := func(x, y raftfsm.Branch) bool { return x.Body[0] == y.Body[0] }
	if !slices.EqualFunc(widest, branches, isSame) {
		b.Program.OtherBranches = len(widest)
		for i, branch := range widest {
			o.addKindProbe(branch.Body[0].Pos(), len(b.Program.Kinds)+i)
		}
	}
}

// useFormsAsKinds makes each form a kind. An entry's kind is then found by decoding it.
func (b *Built) useFormsAsKinds(entries *command.Entries) {
	// A single form has no name, and all entries are of its kind, even entries that cannot be decoded.
	if len(entries.Forms) == 1 {
		b.Program.Kinds = []string{"Apply"}
		b.Program.KindOf = func([]byte) int { return 0 }
		return
	}
	for _, f := range entries.Forms {
		b.Program.Kinds = append(b.Program.Kinds, shortName(f.Name))
		b.Program.KindOf = func(data []byte) int {
			kind, _ := entries.Read(data)
			return kind
		}
	}
}

// addRejectionProbes adds a probe to each statement that gives up on an entry. The reply often does not show a
// rejection: many machines only log an error, and return nil.
func (o *overlay) addRejectionProbes(branches []raftfsm.Branch) {
	if len(o.Appliers) == 0 {
		return
	}
	m := o.Appliers[0]
	for _, statement := range o.Source.Rejections(cmp.Or(m.ApplyBatch, m.Apply), branches) {
		o.addKindProbe(statement.Pos(), probe.Rejected)
	}
}

// shortName returns the name of a kind without quotes, and without most of a long list of cases.
func shortName(name string) string {
	const most = 2
	cases := strings.Split(name, " or ")
	for i, c := range cases {
		if text, err := strconv.Unquote(c); err == nil && text != "" && strconv.CanBackquote(text) {
			cases[i] = text
		}
	}

	if len(cases) > most {
		return fmt.Sprintf("%s or %d more", cases[0], len(cases)-1)
	}
	return strings.Join(cases, " or ")
}

// findVariables adds the package variables in which the machine may keep state to the state that the checks compare.
// Variables that a directive ignores become a caveat.
func (b *Built) findVariables(o *overlay) {
	var variables []*types.Var
	isKnown := false
	o.Try("the package variables", func() {
		variables = o.Variables()
		isKnown = true
	})
	if !isKnown {
		b.Caveats = append(b.Caveats, "package variables were not compared")
	}

	var ignored []string
	for _, v := range variables {
		if o.Ignored[v] {
			ignored = append(ignored, o.directiveName(v))
		} else {
			o.watch(v)
		}
	}
	if ignored != nil && b.options.Module == nil { // a module's verdict names them
		b.Caveats = append(b.Caveats, "package variables were not compared ("+strings.Join(ignored, ", ")+")")
	}
}

// findSnapshotFacts finds out how the user's code takes and restores snapshots, and how the server uses raft.
func (b *Built) findSnapshotFacts(in *gobuild.Inspection) {
	b.Program.PersistMayLock = true
	in.Try("the locks of Persist", func() {
		if in.Result != nil {
			b.Program.PersistMayLock = slices.ContainsFunc(in.Machines(), (*raftfsm.Machine).PersistLocks)
		}
	})
	in.Try("the results of Snapshot", func() {
		b.Program.NeverSnapshots = in.Result != nil && in.Result.NeverSnapshots()
	})
	in.Try("the server's use of raft", func() { b.findServerFacts(in) })
	in.Try("the uses of sinks and readers", func() { b.findOwnStore(in) })

	if failure := in.Source.Failure; failure != nil {
		in.Warn(in.Function.Pos(), "the effects of the machine's code are unknown (%v), so Persist may take a lock, "+
			"and all package variables that it uses are compared", failure)
	}
}

// findServerFields finds the machine's fields that only the server sets, and that an adapter may therefore leave nil.
// The binary watches them, so that a panic at such a field is not taken for a defect.
func (b *Built) findServerFields(o *overlay) {
	if !b.Program.IsAdapted {
		return
	}
	o.Try("the server's fields", func() { b.Program.ServerFields = o.Result.ServerFields() })
	for _, f := range b.Program.ServerFields {
		o.serverFields = append(o.serverFields, f.Path)
	}
}

// ignoredProperties returns the sorted names of the machine's properties that directives leave out.
func ignoredProperties(in *gobuild.Inspection) (names []string) {
	if in.Result == nil {
		return nil
	}
	for o := range in.Ignored {
		isOwn := func(t *types.Named) bool {
			return t != nil && gotypes.Method(t, o.Name()) != nil && gotypes.Method(t, o.Name()).Origin() == o
		}
		if metadata.PropertyName(o.Name()) != "" && (isOwn(in.Result.Type) || isOwn(in.Result.Base)) {
			names = append(names, o.Name())
		}
	}
	slices.Sort(names)
	return names
}
