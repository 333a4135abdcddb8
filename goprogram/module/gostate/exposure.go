package gostate

import (
	"go/token"
	"reflect"
	"slices"
	"strings"
)

// exposure says whether an encoder may show a part of a reply to clients. The first type or field on the way to the
// part that decides this holds for all below it.
type exposure uint8

const (
	byFields exposure = iota // nothing has decided it
	byMethod                 // a type encodes itself, and may show any field
	withheld                 // it is in a private field
)

// comparesReplies reports whether CompareReplies is running.
func (r *twinRules) comparesReplies() bool { return r != nil && r.replaced != nil }

// isEncoder reports whether a method's name is one that encoders call, such as MarshalJSON or EncodeMsgpack. No list of
// libraries is complete, so it goes by their habits. It errs towards a violation for a method that omits the field, and
// towards a warning for String and the marshalers of loggers, whose texts are taken to stay in the server.
func isEncoder(method string) bool {
	if strings.HasPrefix(method, "MarshalLog") || method == "MarshalZerologObject" || method == "MarshalZerologArray" {
		return false
	}
	return strings.HasPrefix(method, "Marshal") || strings.HasPrefix(method, "Encode") ||
		slices.Contains([]string{"GobEncode", "AppendText", "AppendBinary", "CodecEncodeSelf", "WriteTo"}, method)
}

// encodesItself reports whether t or its pointer type has a method for an encoder.
func (r *typeReader) encodesItself(t *goType) bool {
	if t.encodes == nil {
		t.encodes = new(t.at != 0 && slices.ContainsFunc(r.methodsOf(t), isEncoder))
	}
	return *t.encodes
}

// withholds reports whether an encoder that goes by the fields of t omits all of one.
func (sc *shapeClassifier) withholds(t *goType, field string) bool {
	if !sc.isPrivate(t, field) {
		return false
	}
	i := slices.IndexFunc(t.fields, func(f structField) bool { return f.name == field })
	return i < 0 || !sc.types.isSent(t, i, nil)
}

// isSent reports whether the i-th field of t is exported, or embeds one that is. outer has the structs that embed t,
// since they can form a cycle.
func (r *typeReader) isSent(t *goType, i int, outer []*goType) bool {
	tag, embedded := r.fieldDetails(t, i)
	switch {
	case reflect.StructTag(tag).Get("json") == "-":
		return false
	case token.IsExported(t.fields[i].name):
		return true
	case !embedded || slices.Contains(outer, t):
		return false
	}

	inner := r.typeAt(t.fields[i].typeAt)
	if inner.kind == reflect.Pointer {
		inner = r.elem(inner)
	}
	for j := range inner.fields {
		if r.isSent(inner, j, append(outer, t)) {
			return true
		}
	}
	return false
}
