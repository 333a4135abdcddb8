package gobuild

import (
	"bytes"
	"encoding/binary"
	"regexp"
	"slices"
	"strings"
)

// Twins differ in map order, random numbers and the clock, so their module needs hooks in the runtime. The go command
// refuses an overlay of the runtime for a downloaded toolchain, so the module is changed after linking: direct calls of
// a few functions go to the hooks of package twin instead. Go calls every function in the same way, with its arguments
// on its own stack, so only the function index in the call instruction changes.

// redirection sends the calls of a function to a hook. All names are as the module's name section spells them.
type redirection struct {
	// source is the source of nondeterminism that cannot be varied if the redirection fails, such as sourceClock.
	source string
	// function matches the function whose calls are redirected.
	function *regexp.Regexp
	// hook is the function of package twin that gets those calls.
	hook string
	// original is a placeholder in package twin. The hook's calls of it are changed to calls of function.
	original string
	// from matches the callers whose calls are redirected. nil means all callers.
	from *regexp.Regexp
	// except matches the callers whose calls are left alone. It may be nil.
	except *regexp.Regexp
	// neededBy matches the functions that show that the program uses function. If the module has none of them, it is no
	// failure that there is no call to redirect. nil means that every module has such a call.
	neededBy *regexp.Regexp
}

// These are the sources of nondeterminism, as messages name them.
const (
	sourceOrder      = "map order"
	sourceSelect     = "the order of select"
	sourceGoroutines = "the order of goroutines"
	sourceRandom     = "random numbers"
	sourceClock      = "the clock"
)

// syncMap begins the names of the methods of the trie in a sync.Map.
const syncMap = `internal_sync\.__HashTrieMap_go\.shape\.interface_+go\.shape\.interface_+\.`

// fullMatch compiles a pattern that must match a whole name.
func fullMatch(pattern string) *regexp.Regexp { return regexp.MustCompile("^(?:" + pattern + ")$") }

// redirections returns all redirections. For each call, the first one that matches applies.
func redirections() []redirection {
	return []redirection{
		{source: sourceOrder, function: fullMatch(`internal_runtime_maps\.__Iter_\.Init`),
			hook: "hookRange", original: "originalRange"},
		{source: sourceOrder, function: fullMatch(`internal_runtime_maps\.rand`),
			hook: "hookMapRand", original: "originalMapRand", from: fullMatch(`internal_runtime_maps\.__Iter_\.Init`)},
		{source: sourceOrder, function: fullMatch(syncMap + `Range`),
			hook: "hookSyncRange", original: "originalSyncRange", neededBy: fullMatch(syncMap + `iter`)},
		{source: sourceSelect, function: fullMatch(`runtime\.selectgo`),
			hook: "hookSelect", original: "originalSelect", neededBy: fullMatch(`runtime\.sellock`)},
		{source: sourceGoroutines, function: fullMatch(`runtime\.systemstack`), hook: "hookGo", original: "originalGo",
			from: fullMatch(`runtime\.newproc`)},
		{source: sourceGoroutines, function: fullMatch(`runtime\.runqget`),
			hook: "hookNextGoroutine", original: "originalNextGoroutine", from: fullMatch(`runtime\.find[rR]unnable`)},

		{source: sourceRandom, function: fullMatch(`runtime\.rand`), hook: "hookRandom", original: "originalRand",
			from: fullMatch(`math_rand(_v2)?\..*`), neededBy: fullMatch(`math_rand(_v2)?\.__runtimeSource_\..*`)},
		{source: sourceRandom, function: fullMatch(`runtime\.rand`), hook: "hookRand", original: "originalRand",
			except: fullMatch(`(runtime|internal_runtime_\w+)\..*`)},
		{source: sourceRandom, function: fullMatch(`crypto_internal_sysrand\.Read`),
			hook: "hookCrypto", original: "originalCrypto", neededBy: fullMatch(`crypto_rand\.__reader_\.Read`)},

		{source: sourceClock, function: fullMatch(`time\.runtimeNow`), hook: "hookNow", original: "originalNow"},
		// Timers keep the runtime's clock. Package guest resets one in each message, which is no read of the program's.
		{source: sourceClock, function: fullMatch(`time\.runtimeNano`), hook: "hookNano", original: "originalNano",
			except: fullMatch(`time\.when`)},
		{source: sourceClock, function: fullMatch(`time\.when`), hook: "hookWhen", original: "originalWhen",
			except: fullMatch(`time\.__Timer_\.Reset`)},
		{source: sourceClock, function: fullMatch(`time\.__Location_\.lookup`),
			hook: "hookZone", original: "originalZone", neededBy: fullMatch(`time\.Time\.(locabs|absSec)`)},
	}
}

// hookPackage ends the name of package twin in a module.
const hookPackage = "_" + mainDir + "_guest_twin."

// redirect returns a copy of a linked module with the redirections made, and the sources of nondeterminism for which a
// redirection has failed.
func redirect(wasm []byte) (_ []byte, hidden []string) {
	return redirectBy(wasm, redirections())
}

func redirectBy(wasm []byte, table []redirection) (_ []byte, hidden []string) {
	m, ok := splitCode(wasm)
	for _, r := range table {
		if !(ok && m.apply(r)) && !slices.Contains(hidden, r.source) {
			hidden = append(hidden, r.source)
		}
	}
	if !ok {
		return wasm, hidden
	}
	return m.join(), hidden
}

// apply makes one redirection, and reports whether the source can be varied.
func (m *linkedModule) apply(r redirection) bool {
	function := slices.IndexFunc(m.names, r.function.MatchString)
	hook, original := m.twinFunction(r.hook), m.twinFunction(r.original)
	if hook < 0 || original < 0 || !bytes.Contains(m.bodies[hook], m.callBytes(original)) {
		return false
	}

	// Calls from package twin itself are left alone, so that no hook calls itself.
	redirected := false
	for i := 0; i < len(m.names) && function >= 0; i++ {
		if !bytes.Contains(m.bodies[i], m.callBytes(function)) {
			continue
		}
		name := m.names[i]
		wanted := (r.from == nil || r.from.MatchString(name)) && (r.except == nil || !r.except.MatchString(name))
		if wanted && !strings.Contains(name, hookPackage) {
			m.bodies[i] = bytes.ReplaceAll(m.bodies[i], m.callBytes(function), m.callBytes(hook))
			redirected = true
		}
	}
	if !redirected {
		return r.neededBy != nil && !slices.ContainsFunc(m.names, r.neededBy.MatchString)
	}

	// The hook can now reach the real function.
	m.bodies[hook] = bytes.ReplaceAll(m.bodies[hook], m.callBytes(original), m.callBytes(function))
	return true
}

// twinFunction returns the index in m.names of a function of package twin, or -1.
func (m *linkedModule) twinFunction(function string) int {
	suffix := hookPackage + function
	return slices.IndexFunc(m.names, func(name string) bool { return strings.HasSuffix(name, suffix) })
}

// callBytes returns the last instructions by which Go calls the function m.names[i]: i64.store of the return address,
// i32.const 0 for the callee's entry point, and call. No immediate operand that Go's compiler emits has these bytes, so
// a search for them finds only calls.
func (m *linkedModule) callBytes(i int) []byte {
	b := binary.AppendUvarint([]byte{0x37, 0x03, 0x00, 0x41, 0x00, 0x10}, uint64(m.imports+i))

	// The linker writes the index as a signed number, which takes one more byte if it would look negative.
	if last := &b[len(b)-1]; *last&0x40 != 0 {
		*last |= 0x80
		b = append(b, 0)
	}
	return b
}

// linkedModule is a module from Go's linker, split at its functions.
type linkedModule struct {
	// before has the bytes before the code section.
	before []byte
	// after has the bytes after the code section.
	after []byte
	// imports is the number of imported functions. The function names[i] has the index imports+i in the module.
	imports int
	// names has the names of the functions that are not imported.
	names []string
	// bodies has the code of each function in names.
	bodies [][]byte
}

const (
	// moduleHeaderBytes is the size of the magic number and the version that begin a module.
	moduleHeaderBytes = 8
	// codeSectionID identifies the section with the functions' bodies.
	codeSectionID = 10
	// functionNamesID identifies the subsection of the name section that names functions.
	functionNamesID = 1
)

// splitCode returns the functions of a module. ok is false unless each function has a name.
func splitCode(wasm []byte) (m *linkedModule, ok bool) {
	m = &linkedModule{}
	r := sectionReader{rest: wasm[min(len(wasm), moduleHeaderBytes):]}
	for len(r.rest) > 0 {
		start := len(wasm) - len(r.rest)
		id := r.uvarint()
		section := sectionReader{rest: r.lengthPrefixed()}

		switch {
		case id == codeSectionID:
			m.before, m.after = wasm[:start], r.rest
			for n := section.uvarint(); n > 0 && len(section.rest) > 0; n-- {
				m.bodies = append(m.bodies, section.lengthPrefixed())
			}
		case id == 0 && string(section.lengthPrefixed()) == "name": // 0 is the ID of custom sections
			m.readNames(&section)
		}
	}
	return m, len(m.bodies) > 0 && len(m.names) == len(m.bodies)
}

// readNames reads a name section. Go's linker names the functions in order, and omits the imported ones.
func (m *linkedModule) readNames(section *sectionReader) {
	for len(section.rest) > 0 {
		id := section.uvarint()
		part := sectionReader{rest: section.lengthPrefixed()}
		for n := part.uvarint(); id == functionNamesID && n > 0 && len(part.rest) > 0; n-- {
			m.imports = part.uvarint() - len(m.names)
			m.names = append(m.names, string(part.lengthPrefixed()))
		}
	}
}

// join is the inverse of splitCode.
func (m *linkedModule) join() []byte {
	section := binary.AppendUvarint(nil, uint64(len(m.bodies)))
	for _, body := range m.bodies {
		section = append(binary.AppendUvarint(section, uint64(len(body))), body...)
	}
	return slices.Concat(m.before, binary.AppendUvarint([]byte{codeSectionID}, uint64(len(section))), section, m.after)
}

// sectionReader reads the numbers and vectors of a module. A malformed number empties rest, which ends the callers'
// loops.
type sectionReader struct{ rest []byte }

func (r *sectionReader) uvarint() int {
	n, width := binary.Uvarint(r.rest)
	if width <= 0 || n > 1<<31 {
		r.rest = nil
		return 0
	}
	r.rest = r.rest[width:]
	return int(n)
}

func (r *sectionReader) lengthPrefixed() []byte {
	n := min(r.uvarint(), len(r.rest))
	part := r.rest[:n]
	r.rest = r.rest[n:]
	return part
}
