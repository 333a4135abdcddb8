package workload

import (
	"strings"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
)

// generatorKinds are the values of "generate".
var generatorKinds = []string{"uniform", "skewed", "memory", "life", "limits", "manage"}

// readGenerator reads a line such as {"generate":"uniform","canister":"kv","keys":1000,"count":5000}.
func (p *parser) readGenerator(f *jsonFields) part {
	kind := f.text("generate", "")
	g := &generator{}
	switch kind {
	case "life":
		return p.readLifecycle(f)
	case "limits":
		return p.readLimits(f)
	case "manage":
		return p.readManage(f)
	case "uniform":
		readKeyed(f, g)
	case "skewed":
		readKeyed(f, g)
		p.readSkew(f, g)
	case "memory":
		readMemory(f, g)
	default:
		f.fault("unknown generator %q; there are %s", clip(kind), strings.Join(generatorKinds, ", "))
		return part{}
	}
	count := f.number(numberField{name: "count", otherwise: 1000, min: 1, max: MaxRepeat})
	seed := f.number(numberField{name: "seed", max: 1<<64 - 1})
	r := p.readRoute(f)
	f.unknown("a generator of the kind " + kind)
	p.canisters[g.write.canister] = true
	return part{length: count, source: &seededGenerator{g, seed}, route: r}
}

// lifecycleChanges maps the values of "change" to messages without a canister.
var lifecycleChanges = map[string]Message{
	"install": {Change: fsm.KindInstall}, "reinstall": {Change: fsm.KindReinstall}, "delete": {Change: fsm.KindDelete},
	"stop": {Change: fsm.KindStop}, "start": {Change: fsm.KindStart}, "upgrade": {Change: fsm.KindUpgrade},
	"upgrade-keep": {Change: fsm.KindUpgrade, upgrade: canister.UpgradeOptions{Memory: canister.MemoryKeep}},
	"upgrade-skip": {Change: fsm.KindUpgrade, upgrade: canister.UpgradeOptions{SkipPreUpgrade: true}},
}

// readLifecycle reads a line such as
// {"generate":"life","canister":"kv","change":["stop","upgrade","start"],"count":20}.
func (p *parser) readLifecycle(f *jsonFields) part {
	s := &lifecycleSource{canister: f.name("canister", "")}
	for _, word := range f.names("change", "stop", "upgrade", "start") {
		change, ok := lifecycleChanges[word]
		if !ok {
			f.fault("field \"change\" has %q; there are install, upgrade, reinstall, stop, start, delete, "+
				"upgrade-keep, upgrade-skip", clip(word))
			continue
		}
		change.Canister = s.canister
		s.changes = append(s.changes, change)
	}
	count := f.number(numberField{name: "count", otherwise: 1000, min: 1, max: MaxRepeat})
	f.unknown("a generator of the kind life")
	p.canisters[s.canister] = true
	return part{length: count, source: s}
}

// readLimits reads a line such as {"generate":"limits","text":["Sessions=4","Sessions=16384"],"count":2}.
func (p *parser) readLimits(f *jsonFields) part {
	s := &lifecycleSource{canister: f.text("canister", "")}
	if f.has("canister") {
		f.checkName("canister", s.canister)
		p.canisters[s.canister] = true
	}
	if !f.has("text") {
		f.fault("field \"text\" is missing")
	}
	for _, text := range f.names("text") {
		change := Message{Change: fsm.KindLimits, Canister: s.canister, Arg: []byte(fsm.ExpandUnits(text))}
		s.changes = append(s.changes, change)
	}
	count := f.number(numberField{name: "count", otherwise: 1000, min: 1, max: MaxRepeat})
	f.unknown("a generator of the kind limits")
	return part{length: count, source: s}
}

// A seededGenerator is a generator whose line sets its own seed.
type seededGenerator struct {
	*generator
	seed uint64
}

func (g *seededGenerator) message(n uint64, choices *randomChoices) Message {
	return g.generator.message(n, newRandomChoices(mixSeeds(g.seed, choices.random.Uint64())))
}

// readKeyed parses the fields that the uniform and skewed generators share.
func readKeyed(f *jsonFields, g *generator) {
	g.values.keys.count = f.number(numberField{name: "keys", otherwise: 1000, min: 1, max: MaxKeys})
	g.values.valueBytes = f.number(numberField{name: "value_bytes", otherwise: 64, max: MaxValueBytes})
	readCalls(f, g, callDefaults{
		canister: "kv",
		method:   []string{"put"}, text: "key/$key=$value",
		readMethod: "get", readText: "key/$key=",
		names: []string{"key", "value", "n", "random"},
	})
}

// readSkew parses the key distribution of a skewed generator.
func (p *parser) readSkew(f *jsonFields, g *generator) {
	exponent := f.fraction(fractionField{name: "zipf", otherwise: 0.99, min: 0, max: 10})
	p.skewedKeys += g.values.keys.count
	if p.skewedKeys > MaxSkewedKeys {
		f.fault("the skewed generators up to here have %d keys; at most %d are allowed in one file", p.skewedKeys, MaxSkewedKeys)
		return
	}
	g.values.keys = skewedKeys(g.values.keys.count, exponent)
}

// readMemory parses a generator of access patterns for the memory canister.
func readMemory(f *jsonFields, g *generator) {
	const maxPages = 1 << 20 // 4 GiB
	g.values.fixed = map[string]uint64{
		"pages":  f.number(numberField{name: "pages", otherwise: 64, max: maxPages}),
		"area":   f.number(numberField{name: "area", otherwise: 4096, min: 1, max: maxPages}),
		"stride": f.number(numberField{name: "stride", otherwise: 1, max: maxPages}),
		"bytes":  f.number(numberField{name: "bytes", otherwise: 8, max: 4096}),
	}
	const text = "pages=$pages area=$area stride=$stride bytes=$bytes seed=$random"
	readCalls(f, g, callDefaults{
		canister: "memory",
		method:   []string{"sequential", "backward", "random", "sparse", "clustered"}, text: text,
		readMethod: "scan", readText: text,
		names: []string{"pages", "area", "stride", "bytes", "n", "random"},
	})
}

// callDefaults holds a generator kind's default methods, and the variables that its templates may use.
type callDefaults struct {
	canister             string
	method               []string
	text                 string
	readMethod, readText string
	names                []string
}

func readCalls(f *jsonFields, g *generator, d callDefaults) {
	canister := f.name("canister", d.canister)
	g.readFraction = f.fraction(fractionField{name: "read_fraction", otherwise: 0, min: 0, max: 1})
	g.write = generatedCall{canister: canister, methods: f.names("method", d.method...)}
	g.write.argument, g.write.form = readTemplate(f, g, templateField{"", d.text, d.names})
	g.read = generatedCall{canister: canister, methods: f.names("read_method", d.readMethod), query: true}
	g.read.argument, g.read.form = readTemplate(f, g, templateField{"read_", d.readText, d.names})
}

// A templateField is a template and the variables that it may use.
type templateField struct {
	// prefix precedes "text" or "args" in its name.
	prefix    string
	otherwise string
	names     []string
}

func readTemplate(f *jsonFields, g *generator, t templateField) (template, argumentForm) {
	name, form := t.prefix+"text", asText
	text := f.text(name, t.otherwise)
	if args, isGiven := f.arguments(t.prefix + "args"); isGiven {
		if f.has(name) {
			f.fault("%s and %sargs are given; only one of them may be", name, t.prefix)
		}
		name, text, form = t.prefix+"args", args, asArgs
	}

	parsed, err := parseTemplate(text, t.names)
	if err != nil {
		f.fault("field %q: %w", name, err)
		return nil, form
	}
	if size := parsed.size(&g.values); size > MaxArgBytes {
		f.fault("field %q makes arguments of up to %d bytes; at most %d are allowed", name, size, MaxArgBytes)
	}
	return parsed, form
}
