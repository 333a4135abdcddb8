package gostate

import (
	"go/token"
	"reflect"
	"slices"
	"strings"
)

// exposure says whether the server's encoder, such as encoding/json, may show a part of a reply to clients. A
// difference between the replies of twins is less severe if no client can see it (see TwinChanges.Public).
//
// The exposure begins as exposedByFields. The first type or field on the path that changes it decides for all values
// inside.
type exposure uint8

const (
	// exposedByFields means that only exported fields lead to the value.
	exposedByFields exposure = iota
	// exposedByMethod means that an enclosing type encodes itself, and so may show any of its fields.
	exposedByMethod
	// notExposed means that the value is inside a field that encoders omit.
	notExposed
)

// comparesReplies reports whether CompareReplies is running. r may be nil.
func (r *twinRules) comparesReplies() bool { return r != nil && r.replaced != nil }

// isEncoder reports whether encoders call a method of that name, such as MarshalJSON or EncodeMsgpack. No list of
// libraries is complete, so it goes by their naming conventions.
//
// If such a method omits the differing field, the violation is false. String and the marshalers of loggers do not
// count, since their texts are assumed to stay in the server. If they do reach clients, the difference causes only a
// warning.
func isEncoder(method string) bool {
	if strings.HasPrefix(method, "MarshalLog") || method == "MarshalZerologObject" || method == "MarshalZerologArray" {
		return false
	}
	return strings.HasPrefix(method, "Marshal") || strings.HasPrefix(method, "Encode") ||
		slices.Contains([]string{"GobEncode", "AppendText", "AppendBinary", "CodecEncodeSelf", "WriteTo"}, method)
}

// encodesItself reports whether t or its pointer type has a method for an encoder.
func (r *typeReader) encodesItself(t *goType) bool {
	if t.hasEncoder == nil {
		t.hasEncoder = new(t.at != 0 && slices.ContainsFunc(r.methodsOf(t), isEncoder))
	}
	return *t.hasEncoder
}

// encoderOmits reports whether an encoder that goes by the fields of t omits the whole of the named field. An embedded
// struct may be unexported and still have exported fields.
func (sc *shapeClassifier) encoderOmits(t *goType, field string) bool {
	if !sc.isPrivate(t, field) {
		return false
	}
	i := slices.IndexFunc(t.fields, func(f structField) bool { return f.name == field })
	return i < 0 || !sc.types.isEncoded(t, i, nil)
}

// isEncoded reports whether the i-th field of t is exported, or embeds an exported field, and lacks the tag json:"-".
// outer has the structs that embed t, since they can form a cycle.
func (r *typeReader) isEncoded(t *goType, i int, outer []*goType) bool {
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
		if r.isEncoded(inner, j, append(outer, t)) {
			return true
		}
	}
	return false
}
