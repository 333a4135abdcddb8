package gobuild

import (
	"bytes"
	"encoding/binary"
	"regexp"
	"slices"
	"strings"
)

// The go command refuses an overlay of the runtime for a downloaded toolchain, so a module for twins is changed after
// linking: direct calls of a few functions go to the hooks of package twin instead. Go calls every function in the same
// way, with its arguments on its own stack, so only the index in the instruction changes.

// redirection sends the calls of a function to a hook. All names are as the module's name section spells them.
type redirection struct {
	// source is what cannot be varied if the redirection fails.
	source   string
	function *regexp.Regexp
	// hook and original are functions of package twin. The hook's calls of original go to function.
	hook, original string
	// from matches the callers whose calls are redirected, and except those that are left alone. Both may be nil.
	from, except *regexp.Regexp
	// neededBy matches the functions that rely on this one. If the module has none, it may lack this one too. nil means
	// that every module has it.
	neededBy *regexp.Regexp
}

// The sources, as messages name them.
const (
	sourceOrder      = "map order"
	sourceSelect     = "the order of select"
	sourceGoroutines = "the order of goroutines"
	sourceRandom     = "random numbers"
	sourceClock      = "the clock"
)

// syncMap begins the names of the methods of the trie in a sync.Map.
const syncMap = `internal_sync\.__HashTrieMap_go\.shape\.interface_+go\.shape\.interface_+\.`

func named(pattern string) *regexp.Regexp { return regexp.MustCompile("^(?:" + pattern + ")$") }

// redirections returns the table. For each call, the first row that matches counts.
func redirections() []redirection {
	return []redirection{
		{source: sourceOrder, function: named(`internal_runtime_maps\.__Iter_\.Init`),
			hook: "hookRange", original: "originalRange"},
		{source: sourceOrder, function: named(`internal_runtime_maps\.rand`),
			hook: "hookMapRand", original: "originalMapRand", from: named(`internal_runtime_maps\.__Iter_\.Init`)},
		{source: sourceOrder, function: named(syncMap + `Range`),
			hook: "hookSyncRange", original: "originalSyncRange", neededBy: named(syncMap + `iter`)},
		{source: sourceSelect, function: named(`runtime\.selectgo`),
			hook: "hookSelect", original: "originalSelect", neededBy: named(`runtime\.sellock`)},
		{source: sourceGoroutines, function: named(`runtime\.systemstack`), hook: "hookGo", original: "originalGo",
			from: named(`runtime\.newproc`)},
		{source: sourceGoroutines, function: named(`runtime\.runqget`),
			hook: "hookNextGoroutine", original: "originalNextGoroutine", from: named(`runtime\.find[rR]unnable`)},

		{source: sourceRandom, function: named(`runtime\.rand`), hook: "hookRandom", original: "originalRand",
			from: named(`math_rand(_v2)?\..*`), neededBy: named(`math_rand(_v2)?\.__runtimeSource_\..*`)},
		{source: sourceRandom, function: named(`runtime\.rand`), hook: "hookRand", original: "originalRand",
			except: named(`(runtime|internal_runtime_\w+)\..*`)},
		{source: sourceRandom, function: named(`crypto_internal_sysrand\.Read`),
			hook: "hookCrypto", original: "originalCrypto", neededBy: named(`crypto_rand\.__reader_\.Read`)},

		{source: sourceClock, function: named(`time\.runtimeNow`), hook: "hookNow", original: "originalNow"},
		// Timers keep the runtime's clock. Package guest resets one in each message, which is no read of the program's.
		{source: sourceClock, function: named(`time\.runtimeNano`), hook: "hookNano", original: "originalNano",
			except: named(`time\.when`)},
		{source: sourceClock, function: named(`time\.when`), hook: "hookWhen", original: "originalWhen",
			except: named(`time\.__Timer_\.Reset`)},
		{source: sourceClock, function: named(`time\.__Location_\.lookup`), hook: "hookZone", original: "originalZone",
			neededBy: named(`time\.Time\.(locabs|absSec)`)},
	}
}

// hookPackage ends the name of package twin in a module.
const hookPackage = "_" + mainDir + "_guest_twin."

// redirect returns a copy of a linked module with the redirections made, and the sources for which that has failed.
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
func (m *code) apply(r redirection) bool {
	function := slices.IndexFunc(m.names, r.function.MatchString)
	hook, original := m.ofHookPackage(r.hook), m.ofHookPackage(r.original)
	if hook < 0 || original < 0 || !bytes.Contains(m.bodies[hook], m.call(original)) {
		return false
	}

	redirected := false
	for i := 0; i < len(m.names) && function >= 0; i++ {
		if !bytes.Contains(m.bodies[i], m.call(function)) {
			continue
		}
		name := m.names[i]
		wanted := (r.from == nil || r.from.MatchString(name)) && (r.except == nil || !r.except.MatchString(name))
		if wanted && !strings.Contains(name, hookPackage) {
			m.bodies[i] = bytes.ReplaceAll(m.bodies[i], m.call(function), m.call(hook))
			redirected = true
		}
	}
	if !redirected {
		return r.neededBy != nil && !slices.ContainsFunc(m.names, r.neededBy.MatchString)
	}

	m.bodies[hook] = bytes.ReplaceAll(m.bodies[hook], m.call(original), m.call(function))
	return true
}

func (m *code) ofHookPackage(function string) int {
	suffix := hookPackage + function
	return slices.IndexFunc(m.names, func(name string) bool { return strings.HasSuffix(name, suffix) })
}

// call returns the end of the code by which Go calls the i-th function: i64.store of the return address, i32.const 0
// for the callee's entry point, and call. No immediate operand that Go's compiler emits has these bytes.
func (m *code) call(i int) []byte {
	b := binary.AppendUvarint([]byte{0x37, 0x03, 0x00, 0x41, 0x00, 0x10}, uint64(m.imports+i))

	// The linker writes the index as a signed number, which takes one more byte if it would look negative.
	if last := &b[len(b)-1]; *last&0x40 != 0 {
		*last |= 0x80
		b = append(b, 0)
	}
	return b
}

// code is a module from Go's linker, split at its functions.
type code struct {
	before, after []byte // the sections around the code
	imports       int
	// names and bodies have the functions that are not imported.
	names  []string
	bodies [][]byte
}

const (
	moduleHeaderBytes = 8
	codeSectionID     = 10
	functionNamesID   = 1
)

// splitCode returns the functions of a module. ok is false unless each has a name.
func splitCode(wasm []byte) (m *code, ok bool) {
	m = &code{}
	r := sectionReader{rest: wasm[min(len(wasm), moduleHeaderBytes):]}
	for len(r.rest) > 0 {
		start := len(wasm) - len(r.rest)
		id := r.number()
		section := sectionReader{rest: r.sized()}

		switch {
		case id == codeSectionID:
			m.before, m.after = wasm[:start], r.rest
			for n := section.number(); n > 0 && len(section.rest) > 0; n-- {
				m.bodies = append(m.bodies, section.sized())
			}
		case id == 0 && string(section.sized()) == "name":
			m.readNames(&section)
		}
	}
	return m, len(m.bodies) > 0 && len(m.names) == len(m.bodies)
}

// readNames reads a name section. Go's linker names the functions in order, and omits the imported ones.
func (m *code) readNames(section *sectionReader) {
	for len(section.rest) > 0 {
		id := section.number()
		part := sectionReader{rest: section.sized()}
		for n := part.number(); id == functionNamesID && n > 0 && len(part.rest) > 0; n-- {
			m.imports = part.number() - len(m.names)
			m.names = append(m.names, string(part.sized()))
		}
	}
}

func (m *code) join() []byte {
	section := binary.AppendUvarint(nil, uint64(len(m.bodies)))
	for _, body := range m.bodies {
		section = append(binary.AppendUvarint(section, uint64(len(body))), body...)
	}
	return slices.Concat(m.before, binary.AppendUvarint([]byte{codeSectionID}, uint64(len(section))), section, m.after)
}

// sectionReader reads the numbers and vectors of a module. After a malformed one, nothing is left.
type sectionReader struct{ rest []byte }

func (r *sectionReader) number() int {
	n, width := binary.Uvarint(r.rest)
	if width <= 0 || n > 1<<31 {
		r.rest = nil
		return 0
	}
	r.rest = r.rest[width:]
	return int(n)
}

func (r *sectionReader) sized() []byte {
	n := min(r.number(), len(r.rest))
	part := r.rest[:n]
	r.rest = r.rest[n:]
	return part
}
