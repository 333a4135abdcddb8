package effects

import (
	"go/types"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/tools/go/ssa"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// This file judges the functions whose bodies are not loaded. It has all conventions about their names.

// onlyReads reports whether fn is a standard function that changes nothing of the program's.
func onlyReads(fn *types.Func) bool {
	fillsArgument := strings.HasPrefix(fn.Name(), "Append") || fn.Name() == "EncodeRune" || fn.Name() == "As"
	return standardReader.MatchString(fn.FullName()) && !fillsArgument
}

// standardReader matches their full names. One that it lacks is unknown, which errs towards a write.
var standardReader = regexp.MustCompile(`^(bytes|cmp|errors|math|math/bits|path|strconv|strings|time|unicode(/utf8)?)\.|` +
	`^\((error|time\.\w+)\)\.|^fmt\.(Errorf|Print|Sprint)|^sort\.Search|^encoding/json\.Marshal|` +
	`^\(?encoding/binary\.(\w+\)\.Uint|Uvarint|Varint)|^(maps|slices)\.(All|Backward|BinarySearch|Clone|Collect|` +
	`Compare|Concat|Contains|Equal|Index|Keys|Max|Min|Sorted|Values)`)

// These match the first words of a name. They are conventions of libraries, and may err both ways: the Get of a cache
// changes it, and the Insert of an immutable tree does not. So they never decide between Yes and No.
var (
	commandName = firstWord(`Add|Apply|Clear|Close|Commit|CompareAnd|Create|Dec|Delete|Inc|Insert|LoadAnd|LoadOr|` +
		`Move|Open|Pop|Push|Put|Remove|ReplaceOr|Reset|Restore|Set|Snapshot|Start|Stop|Store|Swap|Update|Wait|Write`)
	arithmeticName = firstWord(`And|Mul|Or|Sub`)
	decodingName   = firstWord(`[dD]ecode|[uU]nmarshal`)
	readingName    = firstWord(`Check|Contains|Find|Get|Has|Is|Len|Load|Lookup|Must|New|Now|Parse|String|Valid(ate)?`)
	// handleName matches the commands that change only a handle, such as a cursor or a transaction, and not its data.
	handleName = firstWord(`Close|Commit|Snapshot|Start|Stop|Wait|WriteTo`)
	// reportingName also matches the methods that end a transaction or a lock after a failure.
	reportingName = firstWord(`(?i:debug|err(or)?|info|log(ger)?|msg|f?print|trace|warn(ing)?|wrap)(f|ln|w)?|Str|With|` +
		`Abort|Rollback|R?(Unl|L)ock`)
)

func firstWord(words string) *regexp.Regexp {
	return regexp.MustCompile(`^(` + words + `)([A-Z0-9]|$)`)
}

// IsCommandName reports whether a name begins with a word that asks for a change, such as Set.
func IsCommandName(name string) bool { return commandName.MatchString(name) }

// writeGuess says what a function without a body may write.
type writeGuess struct {
	effect Effect
	// target is the index of the argument that has the answer toTarget. The receiver counts as the first.
	target           int
	toTarget, others Answer
	// elsewhere answers for memory that no argument leads to, such as the library's own variables.
	elsewhere Answer
	// copies is set if the result is new memory.
	copies bool
}

func (g *Graph) guessWrites(fn *types.Func, args []ssa.Value) writeGuess {
	name, path := fn.Name(), pathOf(fn)
	guess := writeGuess{effect: Writes, toTarget: Unknown, others: Unknown,
		copies: name == "Clone" || name == "Copy" || strings.HasPrefix(name, "Sorted") || name == "Collect"}
	if isReporter(fn) {
		guess.effect = Reports
	}

	// A method with a value for its receiver returns its result, as that of a decimal does.
	receiver := fn.Signature().Recv()
	mayChange := receiver == nil || types.IsInterface(receiver.Type()) || gotypes.IsPointerToNamed(receiver.Type())
	isCommand := commandName.MatchString(name) && name != "Open" // a cipher or a file system stays as it is
	isGenerator := receiver != nil && library.Of(path).Is(library.Random)

	switch last := len(args) - 1; {
	case onlyReads(fn):
		guess.toTarget, guess.others = No, No
	case decodingName.MatchString(name) && last >= 0:
		guess.toTarget, guess.others = Likely, Unlikely
		if !gotypes.IsBytes(args[last].Type()) { // as in Unmarshal(data, &v)
			guess.target = last
		} else { // as in v.Unmarshal(data) and Decode(dst, src)
			guess.target = max(last-1, 0)
		}
	case mayChange && (isCommand || arithmeticName.MatchString(name) || isGenerator):
		guess.toTarget, guess.others, guess.elsewhere = Likely, Unlikely, Unknown
	case readingName.MatchString(name), reportingName.MatchString(name):
		guess.toTarget, guess.others, guess.elsewhere = Unlikely, Unlikely, Unlikely
	default:
		guess.elsewhere = Unknown
	}

	// Apart from files, the standard library and codecs keep no data of a program.
	if isKnown := g.isStandard(path) || library.Of(path).Is(library.Codec, library.Errors); isKnown {
		guess.elsewhere = min(g.OfLibrary(Files, fn), Unknown)
	}
	return guess
}

// isReporter reports whether fn belongs to a library for logs, metrics or traces.
func isReporter(fn *types.Func) bool {
	return library.Of(pathOf(fn)).Is(library.Logger, library.Metrics, library.Tracer)
}

// OfLibrary answers whether a function without a body has one effect, which is Locks, Files, Clock or Randomness.
func (p *Program) OfLibrary(effect Effect, fn *types.Func) Answer {
	path, name := pathOf(fn), fn.Name()
	if owner := gotypes.Receiver(fn); owner != nil {
		name = owner.Obj().Name() + "." + name
	}
	row := library.Of(path)

	switch {
	case effect == Locks && (path == "sync" || path == "sync/atomic"),
		effect == Files && (library.UsesFiles(path, name) || library.OfMain(path).Is(library.Database, library.Mapper)),
		effect == Clock && library.ReadsClock(path, name),
		effect == Randomness && library.ReadsRandomness(path, name):
		return Yes
	case effect == Files && path == "os" && strings.HasPrefix(name, "File.Write"): // it may be a standard stream
		return Likely
	case p.isStandard(path):
		return No

	// A lock of a logger's own, or the time in its lines, is nothing that the program can see.
	case row.Is(library.Logger, library.Metrics, library.Tracer, library.Codec, library.Errors),
		effect != Locks && row.Is(library.Container, library.Identifier, library.Random):
		return No
	case effect == Locks || effect == Files || p.Owns(fn.Pkg()):
		return Unknown
	case !p.mayRead(effect, path, map[string]bool{}):
		return No
	case generatorPath.MatchString(path) && (generatorName.MatchString(fn.Name()) || strings.HasSuffix(path, "/rand")):
		return Likely
	}
	return Unknown
}

// These match a generator of IDs that is not in the table, such as a fork. They err towards randomness for an ID that
// such a library computes from its arguments. A further path would refuse upgrades that earlier releases accept.
var (
	generatorPath = regexp.MustCompile(`/(rand|uuid|ulid|ksuid|xid)\b`)
	generatorName = regexp.MustCompile(`^(New|Make|Generate|Must$)`)
)

// mayRead reports whether a library imports a package that reads the clock or randomness, perhaps through others. The
// standard library is not followed, since nearly all of it imports time.
func (p *Program) mayRead(effect Effect, path string, seen map[string]bool) bool {
	i := slices.IndexFunc(p.All, func(l *gosource.Listed) bool { return l.ImportPath == path })
	switch {
	case effect == Clock && path == "time", effect == Randomness && library.OffersRandomness(path):
		return true
	case seen[path] || p.isStandard(path):
		return false
	case i < 0:
		return true
	}
	seen[path] = true
	return slices.ContainsFunc(p.All[i].Imports, func(imported string) bool { return p.mayRead(effect, imported, seen) })
}

// isStandard reports whether a path is one of the standard library's, or that of the method of error. A user's module
// may have no dot either, but its functions are then unknown only if they are abstract.
func (p *Program) isStandard(path string) bool {
	host, _, _ := strings.Cut(path, "/")
	isUsers := func(user *gosource.Checked) bool { return user.ImportPath == path }
	return !strings.Contains(host, ".") && !slices.ContainsFunc(p.Users, isUsers)
}

func pathOf(fn *types.Func) string {
	if fn.Pkg() == nil {
		return ""
	}
	return fn.Pkg().Path()
}
