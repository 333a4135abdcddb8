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

// Libraries are loaded without bodies, so their effects cannot be analyzed. This file takes them from the table in
// package library, or else guesses them from names. It has all the naming conventions of this package.

// onlyReads reports whether fn is a standard function that changes nothing of the program's.
func onlyReads(fn *types.Func) bool {
	fillsArgument := strings.HasPrefix(fn.Name(), "Append") || fn.Name() == "EncodeRune" || fn.Name() == "As"
	return standardReader.MatchString(fn.FullName()) && !fillsArgument
}

// standardReader matches the full names of such functions. A function that it lacks is unknown, which errs towards a
// write.
var standardReader = regexp.MustCompile(`^(bytes|cmp|errors|math|math/bits|path|strconv|strings|time|unicode(/utf8)?)\.|` +
	`^\((error|time\.\w+)\)\.|^fmt\.(Errorf|Print|Sprint)|^sort\.Search|^encoding/json\.Marshal|` +
	`^\(?encoding/binary\.(\w+\)\.Uint|Uvarint|Varint)|^(maps|slices)\.(All|Backward|BinarySearch|Clone|Collect|` +
	`Compare|Concat|Contains|Equal|Index|Keys|Max|Min|Sorted|Values)`)

// These match the first words of a name. They are conventions of libraries, and may err both ways: the Get of a cache
// changes it, and the Insert of an immutable tree does not. So they never decide between Yes and No.
var (
	// commandName matches the functions that change their receiver or first argument.
	commandName = firstWord(`Add|Apply|Clear|Close|Commit|CompareAnd|Create|Dec|Delete|Inc|Insert|LoadAnd|LoadOr|` +
		`Move|Open|Pop|Push|Put|Remove|ReplaceOr|Reset|Restore|Set|Snapshot|Start|Stop|Store|Swap|Update|Wait|Write`)
	// arithmeticName matches the operations that store their result in their receiver, as those of big.Int do.
	arithmeticName = firstWord(`And|Mul|Or|Sub`)
	// decodingName matches the functions that fill a value from bytes.
	decodingName = firstWord(`[dD]ecode|[uU]nmarshal`)
	// readingName matches the functions that usually change nothing.
	readingName = firstWord(`Check|Contains|Find|Get|Has|Is|Len|Load|Lookup|Must|New|Now|Parse|String|Valid(ate)?`)
	// handleName matches the commands that change only a handle, such as a cursor or a transaction, and not its data.
	handleName = firstWord(`Close|Commit|Snapshot|Start|Stop|Wait|WriteTo`)
	// reportingName matches logging, the wrapping of errors, locking, and the methods that abort a transaction.
	reportingName = firstWord(`(?i:debug|err(or)?|info|log(ger)?|msg|f?print|trace|warn(ing)?|wrap)(f|ln|w)?|Str|With|` +
		`Abort|Rollback|R?(Unl|L)ock`)
)

// firstWord returns a pattern for the names in mixed caps that begin with one of the words: Set matches SetKey, but not
// Settle.
func firstWord(words string) *regexp.Regexp {
	return regexp.MustCompile(`^(` + words + `)([A-Z0-9]|$)`)
}

// IsCommandName reports whether a name begins with a word that asks for a change, such as Set.
func IsCommandName(name string) bool { return commandName.MatchString(name) }

// writeGuess says what a function without a body may write.
type writeGuess struct {
	// effect is Writes, or Reports for a library of logs, metrics or traces.
	effect Effect
	// target is the index of the argument that is most likely to be written. The receiver counts as the first.
	target int
	// writesTarget answers for the memory that is reachable from that argument.
	writesTarget Certainty
	// writesOthers answers for the memory that is reachable from the other arguments.
	writesOthers Certainty
	// writesElsewhere answers for memory that no argument leads to, such as the library's own variables.
	writesElsewhere Certainty
	// returnsCopy is set if the result is fresh memory, and no alias of an argument.
	returnsCopy bool
}

// guessWrites guesses the writes of a function without a body, from its name, its receiver and its library.
func (g *Graph) guessWrites(fn *types.Func, args []ssa.Value) writeGuess {
	name, path := fn.Name(), pathOf(fn)
	guess := writeGuess{effect: Writes, writesTarget: Unknown, writesOthers: Unknown,
		returnsCopy: name == "Clone" || name == "Copy" || strings.HasPrefix(name, "Sorted") || name == "Collect"}
	if isReporter(fn) {
		guess.effect = Reports
	}

	// A method with a value receiver, such as the Add of a decimal, returns its result and changes nothing.
	receiver := fn.Signature().Recv()
	mayChange := receiver == nil || types.IsInterface(receiver.Type()) || gotypes.IsPointerToNamed(receiver.Type())
	isCommand := commandName.MatchString(name) && name != "Open" // a cipher or a file system stays as it is
	isGenerator := receiver != nil && library.Of(path).Is(library.Random)

	switch last := len(args) - 1; {
	case onlyReads(fn):
		guess.writesTarget, guess.writesOthers = No, No
	case decodingName.MatchString(name) && last >= 0:
		guess.writesTarget, guess.writesOthers = Likely, Unlikely
		if !gotypes.IsBytes(args[last].Type()) { // as in Unmarshal(data, &v)
			guess.target = last
		} else { // as in v.Unmarshal(data) and Decode(dst, src)
			guess.target = max(last-1, 0)
		}
	case mayChange && (isCommand || arithmeticName.MatchString(name) || isGenerator):
		guess.writesTarget, guess.writesOthers, guess.writesElsewhere = Likely, Unlikely, Unknown
	case readingName.MatchString(name), reportingName.MatchString(name):
		guess.writesTarget, guess.writesOthers, guess.writesElsewhere = Unlikely, Unlikely, Unlikely
	default:
		guess.writesElsewhere = Unknown
	}

	// Apart from files, the standard library, codecs and libraries of errors keep no data of a program.
	if isStateless := g.isStandard(path) || library.Of(path).Is(library.Codec, library.Errors); isStateless {
		guess.writesElsewhere = min(g.OfLibrary(Files, fn), Unknown)
	}
	return guess
}

// isReporter reports whether fn belongs to a library for logs, metrics or traces.
func isReporter(fn *types.Func) bool {
	return library.Of(pathOf(fn)).Is(library.Logger, library.Metrics, library.Tracer)
}

// OfLibrary answers whether a function without a body has one effect, which is Locks, Files, Clock or Randomness.
func (p *Program) OfLibrary(effect Effect, fn *types.Func) Certainty {
	path, name := pathOf(fn), fn.Name()
	if owner := gotypes.Receiver(fn); owner != nil {
		name = owner.Obj().Name() + "." + name
	}
	lib := library.Of(path)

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
	case lib.Is(library.Logger, library.Metrics, library.Tracer, library.Codec, library.Errors),
		effect != Locks && lib.Is(library.Container, library.Identifier, library.Random):
		return No

	// Any other library may lock or use files. For the clock and randomness, its imports may exclude the effect.
	case effect == Locks || effect == Files || p.Owns(fn.Pkg()):
		return Unknown
	case !p.mayRead(effect, path, map[string]bool{}):
		return No
	case generatorPath.MatchString(path) && (generatorName.MatchString(fn.Name()) || strings.HasSuffix(path, "/rand")):
		return Likely
	}
	return Unknown
}

// These match the path and the functions of a generator of IDs that the table of libraries lacks, such as a fork. They
// err towards randomness for an ID that such a library computes from its arguments. Adding a path would refuse upgrades
// that earlier releases accept.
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
	case i < 0: // its imports are unknown
		return true
	}
	seen[path] = true
	return slices.ContainsFunc(p.All[i].Imports, func(imported string) bool { return p.mayRead(effect, imported, seen) })
}

// isStandard reports whether a path belongs to the standard library: its first element has no dot. That includes "",
// the path of the method error.Error. The path of a user's package may have no dot either, and is excluded: the methods
// of its interfaces have no bodies, and must stay unknown.
func (p *Program) isStandard(path string) bool {
	host, _, _ := strings.Cut(path, "/")
	isUsers := func(user *gosource.Checked) bool { return user.ImportPath == path }
	return !strings.Contains(host, ".") && !slices.ContainsFunc(p.UserPackages, isUsers)
}

// pathOf returns the import path of the package of fn, or "" for error.Error.
func pathOf(fn *types.Func) string {
	if fn.Pkg() == nil {
		return ""
	}
	return fn.Pkg().Path()
}
