package clientjson

import (
	"encoding/json"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// Only an unmarshaler knows what it accepts. Its source suggests some forms, and the Writer learns from the module's
// answers which of them work.

// form is one way to write the input of an unmarshaler.
type form struct {
	// write returns the JSON for v, which may be absent or of any type.
	write func(v candid.Raw) string
	// keeps is set if write uses v.
	keeps           bool
	prior           float64
	tried, accepted float64
}

func (f *form) weight() float64 {
	rate := (f.accepted + 1) / (f.tried + 1)
	return f.prior * max(rate*rate, 0.01)
}

// Learn takes the module's answer to the latest argument: whether it has decoded.
func (w *Writer) Learn(accepted bool) {
	for _, f := range w.used {
		f.tried++
		if accepted {
			f.accepted++
		}
	}
	w.used = w.used[:0]
}

// unmarshaled is value for a type with UnmarshalJSON or UnmarshalText. v may be absent.
func (w *Writer) unmarshaled(s *Shape, v candid.Raw) string {
	// Candid's decoder calls UnmarshalText too, except for a string type.
	if text, err := v.Text(); err == nil && s.Kind == Text && !w.table.isString(s) && w.within == nil {
		return Literal(w.withOtherNumbers(text))
	}

	w.doubt("a value of " + s.Name + " that its unmarshaler may refuse or change")
	if text, ok := w.digits(s, v); ok {
		return text
	}

	outer := w.within
	w.within = s
	defer func() { w.within = outer }()

	// An unmarshaler may decode into its own type.
	if s == outer {
		w.room--
		if w.room < 0 {
			return w.altered(null)
		}
	}

	// The argument's own value may be an ID from a reply, so it mostly stays.
	keepFactor := 1.0
	if t, _ := v.Encoded(); t == nil || w.percent(w.style.freshPercent/2) {
		v = candid.Raw{}
	} else {
		keepFactor = 30
	}

	f := w.pickForm(s, keepFactor)
	w.used = append(w.used, f)
	if !f.keeps {
		w.result.Altered = true
	}
	return f.write(v)
}

// digits implements style.digits. They get quotes unless the unmarshaler may read a number.
func (w *Writer) digits(s *Shape, v candid.Raw) (text string, ok bool) {
	isInteger := func(r Ref) bool { return w.table.Shapes[r].Kind == Integer }
	isName := func(constant string) bool { return !IsNumber(constant) }
	isID := s.Underlying != nil && isInteger(*s.Underlying) && !slices.ContainsFunc(s.Constants, isName)
	if t, _ := v.Encoded(); !w.style.digits || !isID || t == nil {
		return "", false
	}

	text, ok = w.scalar(&w.table.Shapes[*s.Underlying], v)
	if !slices.ContainsFunc(s.Inputs, isInteger) {
		text = Literal(text)
	}
	return text, ok
}

func (w *Writer) pickForm(s *Shape, keepFactor float64) (chosen *form) {
	if w.forms[s] == nil {
		w.forms[s] = w.formsOf(s)
	}

	sum, most := 0.0, 0.0
	for _, f := range w.forms[s] {
		weight := f.weight()
		if f.keeps {
			weight *= keepFactor
		}

		sum += weight
		if w.style.likeliest && weight > most || !w.style.likeliest && w.random.Float64()*sum <= weight {
			chosen = f
		}
		most = max(most, weight)
	}
	return chosen
}

func (w *Writer) formsOf(s *Shape) (forms []*form) {
	// The constants of an unmarshaler that reads no string are the names of its fields or variants.
	isString := func(r Ref) bool { return w.table.Shapes[r].Kind == String || w.table.Shapes[r].Kind == Any }
	textShare := 1.0
	if len(s.Inputs) > 0 && !slices.ContainsFunc(s.Inputs, isString) {
		textShare = 0.02
	}
	forms = slices.Concat(w.literalForms(s, s.Constants, 8*textShare), w.literalForms(s, s.Guesses, textShare/2))

	forms = append(forms, &form{keeps: true, prior: textShare, write: func(v candid.Raw) string {
		if text, err := v.Text(); err == nil {
			return Literal(w.withOtherNumbers(text))
		}
		return w.altered(w.text())
	}})
	if s.Kind == Text {
		return forms
	}

	// A big.Int takes its text without quotes.
	forms = append(forms, &form{keeps: true, prior: textShare / 4, write: func(v candid.Raw) string {
		if text, _ := v.Text(); IsNumber(text) {
			return text
		}
		return w.altered(w.number())
	}})
	for _, r := range s.Inputs {
		forms = append(forms, &form{keeps: true, prior: 2, write: func(v candid.Raw) string { return w.input(r, v) }})
	}
	return append(forms, &form{prior: 0.2, write: func(candid.Raw) string { return w.free(freeDepth) }})
}

// literalForms returns forms for texts from an unmarshaler's source, which together have the given prior.
func (w *Writer) literalForms(s *Shape, texts []string, prior float64) (forms []*form) {
	add := func(text string, encode func(string) string) {
		write := func(candid.Raw) string { return encode(w.withOtherNumbers(text)) }
		forms = append(forms, &form{prior: prior / float64(len(texts)), write: write})
	}

	for _, text := range texts {
		isJSON := s.Kind == Custom && json.Valid([]byte(text))
		if isJSON {
			add(text, func(varied string) string { return string(ValueText([]byte(varied))) })
		}
		if !isJSON || IsNumber(text) {
			add(text, func(varied string) string { return Literal(varied) })
		}
	}
	return forms
}

// input returns a value of the shape r, which an unmarshaler decodes. It uses v, or else the field of v that fits, as in
// an Optional with an exported value.
func (w *Writer) input(r Ref, v candid.Raw) string {
	t, _ := v.Encoded()
	if t != nil && t.Kind == candid.Record && w.percent(70) {
		for _, f := range t.Fields {
			inner, _ := v.Item(f.ID) // candid.Args has validated it
			if text, fits := w.scalar(&w.table.Shapes[r], inner); fits && text != absent {
				return w.altered(text)
			}
		}
	}

	if text := w.value(r, v); text != absent {
		return text
	}
	return null
}
