package candid

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
)

// Description is a parsed .did file: a service's methods and types.
type Description struct {
	Init    []*Type // the install argument types
	Methods map[string]*Method
	// Service reports whether the text describes a service. It may instead be empty or only define types.
	Service bool

	names map[uint32]string // the names of all fields in the file, by ID
	types map[string]*Type
	order []*Type // references to named types, for resolve to link to their definitions

	read     func(name string) ([]byte, error) // reads an imported file
	imported map[string]service                // the service of each imported file, by file name

	inherited []service // services whose methods "import service" adds
}

// service describes the service declaration of an imported .did file.
type service struct {
	actor *Type // nil if the file has none
	takes bool  // whether the service has install arguments
	at    int   // offset of the import statement in the importing file
}

// Names returns the field names of the description by ID, for Decode.
func (d *Description) Names() map[uint32]string { return d.names }

// Parse parses a self-contained service description. Imports are errors.
func Parse(did string) (*Description, error) { return ParseFile(did, nil) }

// ParseFile parses a service description. It calls read with the name of each imported file.
func ParseFile(did string, read func(name string) ([]byte, error)) (*Description, error) {
	d := &Description{Methods: make(map[string]*Method), names: make(map[uint32]string), types: make(map[string]*Type),
		read: read, imported: make(map[string]service)}
	p := newParser(did)
	d.parseTypes(p)
	var actor *Type
	if p.accept("service") {
		actor = d.parseActor(p)
		p.accept(";")
	}
	if p.err == nil && p.tok.kind != tokEnd {
		p.fail("a type or a service expected, not %q", p.tok.text)
	}
	d.resolve(p)
	if p.err == nil && actor != nil {
		d.adopt(p, actor.resolved())
	}
	for _, s := range d.inherited {
		if p.err == nil {
			p.tok.at = s.at
			d.adopt(p, s.actor.resolved())
		}
	}
	d.readGoExamples(did)
	d.readGoTags(did)
	d.readGoUnmarshalers(did)
	d.Service = actor != nil || d.inherited != nil
	return d, p.err
}

// ParseInit parses the install argument types in the format of the metadata candid:args: type definitions, followed by
// a parenthesised list of types. They may refer to the description's types.
func (d *Description) ParseInit(args string) error {
	p := newParser(args)
	d.order = nil
	d.parseTypes(p)
	init := d.parseTuple(p)
	if p.err == nil && p.tok.kind != tokEnd {
		p.fail("%q after the arguments", p.tok.text)
	}
	if d.resolve(p); p.err == nil {
		d.Init = init
	}
	return p.err
}

// parseTypes reads definitions of types, and imports.
func (d *Description) parseTypes(p *parser) {
	for p.err == nil && (p.is("type") || p.is("import")) {
		if p.take().text == "import" {
			if d.importFile(p); !p.accept(";") {
				break
			}
			continue
		}
		name := p.identifier()
		p.expect("=")
		if d.types[name] != nil {
			p.fail("type %s is defined twice", name)
		}
		d.types[name] = d.parseType(p)
		if !p.accept(";") {
			break
		}
	}
}

// importFile imports the types of a file and, for "import service", its methods too.
func (d *Description) importFile(p *parser) {
	at := p.tok.at
	whole := p.accept("service")
	name := p.quoted()
	if p.err != nil {
		return
	}
	s, known := d.imported[name]
	if !known {
		var err error
		if s, err = d.readImport(name); err != nil {
			p.fail("import %q: %v", name, err)
			return
		}
	}
	switch s.at = at; {
	case !whole:
	case s.actor == nil:
		p.fail("import %q: the file has no service", name)
	case s.takes:
		p.fail("import %q: a service that takes arguments when it is installed cannot be part of another one", name)
	default:
		d.inherited = append(d.inherited, s)
	}
}

// readImport reads an imported file's types and returns its service.
func (d *Description) readImport(name string) (s service, err error) {
	if d.read == nil {
		return s, errors.New("only a file can import another")
	}
	if len(d.imported) >= maxImports {
		return s, fmt.Errorf("more than %d files are imported", maxImports)
	}
	file, err := d.read(name)
	if err != nil {
		return s, err
	}
	d.imported[name] = s
	p := newParser(string(file))
	if d.parseTypes(p); p.accept("service") {
		s.actor = d.parseActor(p)
		s.takes, d.Init = d.Init != nil, nil
		p.accept(";")
	}
	if p.err == nil && p.tok.kind != tokEnd {
		p.fail("a type or a service expected, not %q", p.tok.text)
	}
	d.imported[name] = s
	return s, p.err
}

const maxImports = 100

// parseActor parses a service declaration after the keyword "service", and returns the service's type. It stores any
// install arguments in d.Init.
func (d *Description) parseActor(p *parser) *Type {
	if !p.is(":") {
		p.identifier()
	}
	p.expect(":")
	if p.is("(") {
		d.Init = append([]*Type{}, d.parseTuple(p)...)
		p.expect("->")
	}
	if p.is("{") {
		return d.parseService(p)
	}
	return d.parseType(p)
}

func (d *Description) adopt(p *parser, actor *Type) {
	if actor.Kind != Service {
		p.fail("the service is a %s", actor.Kind)
		return
	}
	for _, f := range actor.Fields {
		t := f.Type.resolved()
		if t.Kind != Func {
			p.fail("method %s is a %s", f.Name, t.Kind)
			return
		}
		if d.Methods[f.Name] != nil {
			p.fail("the service that is imported has the method %s too", f.Name)
			return
		}
		d.Methods[f.Name] = t.Func
	}
}

// resolve binds type names to their definitions. A name that resolves to itself is an error.
func (d *Description) resolve(p *parser) {
	for _, t := range d.order {
		if t.ref = d.types[t.name]; t.ref == nil {
			p.fail("there is no type %s", t.name)
			return
		}
	}
	for _, t := range d.order {
		for n, u := 0, t; u.ref != nil; u = u.ref {
			if n++; n > len(d.order) {
				for _, bad := range d.order {
					bad.ref = nil
				}
				p.fail("type %s is nothing but itself", t.name)
				return
			}
		}
	}
}

func (p *parser) identifier() string {
	if p.tok.kind != tokName && p.tok.kind != tokText {
		p.fail("a name expected, not %q", p.tok.text)
	}
	return p.take().text
}

func (d *Description) parseType(p *parser) *Type {
	defer p.deeper()()
	if p.tok.kind != tokName {
		p.fail("a type expected, not %q", p.tok.text)
		return &Type{Kind: Null}
	}
	name := p.take().text
	if k, ok := primitives[name]; ok {
		return &Type{Kind: k}
	}
	switch name {
	case "blob":
		return &Type{Kind: Vec, Elem: &Type{Kind: Nat8}}
	case "opt":
		return &Type{Kind: Opt, Elem: d.parseType(p)}
	case "vec":
		return &Type{Kind: Vec, Elem: d.parseType(p)}
	case "record":
		return d.parseFields(p, Record)
	case "variant":
		return d.parseFields(p, Variant)
	case "func":
		return &Type{Kind: Func, Func: d.parseMethod(p)}
	case "service":
		return d.parseService(p)
	}
	t := &Type{name: name}
	d.order = append(d.order, t)
	return t
}

// parseFields reads { name : T; 5 : T; T } or, in variants, { name; name : T }.
func (d *Description) parseFields(p *parser, k Kind) *Type {
	t := &Type{Kind: k}
	p.expect("{")
	for next := uint32(0); p.err == nil && !p.is("}"); {
		f := d.parseField(p, k, next)
		next = f.ID + 1
		t.Fields = append(t.Fields, f)
		if !p.accept(";") && !p.is("}") {
			p.fail("%q expected, not %q", "}", p.tok.text)
		}
	}
	p.expect("}")
	if !sortFields(t.Fields) {
		p.fail("two fields have the same id")
	}
	return t
}

func (d *Description) parseField(p *parser, k Kind, next uint32) Field {
	before := *p
	label := p.take()
	if label.kind != tokMark && (p.is(":") || k == Variant) {
		f := d.label(p, label)
		if f.Type = (&Type{Kind: Null}); p.accept(":") {
			f.Type = d.parseType(p)
		}
		return f
	}
	*p = before
	return Field{ID: next, Type: d.parseType(p)}
}

// label returns the Field, without a type, that the token t names or numbers. It records a name in d.names.
func (d *Description) label(p *parser, t token) Field {
	if t.kind == tokNumber {
		id, err := strconv.ParseUint(t.text, 0, 32)
		if err != nil {
			p.fail("a field's number is within 0 and %d", uint32(math.MaxUint32))
		}
		return Field{ID: uint32(id)}
	}
	f := Field{ID: Hash(t.text), Name: t.text}
	d.names[f.ID] = f.Name
	return f
}

func (d *Description) parseService(p *parser) *Type {
	t := &Type{Kind: Service}
	p.expect("{")
	for names := map[string]bool{}; p.err == nil && !p.is("}"); {
		p.once(names, p.tok, "method")
		f := Field{Name: p.identifier()}
		f.ID = Hash(f.Name)
		p.expect(":")
		if p.is("(") {
			f.Type = &Type{Kind: Func, Func: d.parseMethod(p)}
		} else {
			f.Type = d.parseType(p)
		}
		t.Fields = append(t.Fields, f)
		if !p.accept(";") {
			break
		}
	}
	p.expect("}")
	return t
}

// once adds name to the set names, and fails the parse if it is already there. what is the noun for the error message,
// such as "method".
func (p *parser) once(names map[string]bool, name token, what string) {
	if names[name.text] {
		p.tok.at = name.at
		p.fail("%s %s is declared twice", what, name.text)
	}
	names[name.text] = true
}

func (d *Description) parseMethod(p *parser) *Method {
	m := &Method{Args: d.parseTuple(p)}
	p.expect("->")
	m.Results = d.parseTuple(p)
	for modes := []string{"query", "oneway", "composite_query"}; p.tok.kind == tokName && slices.Contains(modes, p.tok.text); {
		if p.is("oneway") && len(m.Results) > 0 {
			p.fail("a oneway method has no results")
		}
		m.Modes = append(m.Modes, p.take().text)
	}
	return m
}

// parseTuple reads (T, name : T). Argument names must be unique, and are otherwise ignored.
func (d *Description) parseTuple(p *parser) []*Type {
	var types []*Type
	names := map[string]bool{}
	p.expect("(")
	for p.err == nil && !p.is(")") {
		before := *p
		if label := p.take(); label.kind == tokMark || !p.accept(":") {
			*p = before
		} else {
			p.once(names, label, "argument")
		}
		types = append(types, d.parseType(p))
		if !p.accept(",") {
			break
		}
	}
	p.expect(")")
	return types
}
