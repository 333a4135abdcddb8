package plainjson_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"
)

// generator generates types, values and texts.
type generator struct{ *rand.Rand }

func pick[T any](g generator, list ...T) T { return list[g.IntN(len(list))] }

func (g generator) typ(depth int) reflect.Type {
	switch n := g.IntN(12); {
	case n < 2:
		return pick(g, unusualTypes...)
	case n < 5 || depth == 0:
		return pick(g, ordinaryTypes...)
	case n == 5:
		return reflect.PointerTo(g.typ(depth - 1))
	case n == 6:
		return reflect.ArrayOf(g.IntN(3), g.typ(depth-1))
	case n == 7:
		return reflect.MapOf(pick(g, keyTypes...), g.typ(depth-1))
	case n < 9:
		return reflect.SliceOf(g.typ(depth - 1))
	}

	var fields []reflect.StructField
	for _, name := range []string{"A", "Key", "User_ID", "S"}[:1+g.IntN(4)] {
		fields = append(fields, reflect.StructField{Name: name, Type: g.typ(depth - 1), Tag: g.tag()})
	}
	return reflect.StructOf(fields)
}

func (g generator) tag() reflect.StructTag {
	tag := pick(g, "", "", "", "", "a", "k", "user-id", "userid", "$x.y/z", "@1", "2", "-") +
		pick(g, "", "", ",omitempty", ",omitzero", ",omitzero,omitempty")
	if g.IntN(12) == 0 {
		tag += pick(g, ",", ",string", ",inline", ",omitempty", ",case:strict", ",format:hex", "é", "<", " ", "'", `\`)
	}
	return reflect.StructTag(fmt.Sprintf("json:%q", tag))
}

func (g generator) text() (s string) {
	for range g.IntN(5) {
		s += pick(g, "plain text of some length"[:g.IntN(25)], string(g.Int32N(128)), string(g.Int32N(0x11000)),
			pick(g, `"`, `\`, "<", ">", "&", "/", "é", "\u2028", "\u2029", "\ufffd", "😀", "\x7f"))
	}
	if g.IntN(40) == 0 {
		s += pick(g, "\xff", "\xe2\x80", "\xed\xa0\x80", "\xc0\x80")
	}
	return s
}

// fill generates the value of v, which is zero.
func (g generator) fill(v reflect.Value, depth int) {
	if depth == 0 || g.IntN(6) == 0 || !v.CanSet() && v.Kind() != reflect.Struct {
		return
	}

	bits := pick(g, g.Uint64(), g.Uint64N(20), 1<<g.IntN(65)-g.Uint64N(2))
	switch k := v.Kind(); {
	case v.Type() == reflect.TypeFor[time.Time]():
		zone := pick(g, time.UTC, time.Local, time.FixedZone("", g.IntN(180_000)-90_000))
		v.Set(reflect.ValueOf(pick(g, time.Time{}, time.Unix(g.Int64N(1<<38), int64(bits%1e9))).In(zone)))
	case k == reflect.Bool:
		v.SetBool(true)
	case v.CanInt():
		v.SetInt(int64(bits))
	case v.CanUint():
		v.SetUint(bits)
	case v.CanFloat():
		v.SetFloat(pick(g, math.Float64frombits(bits), math.Pow10(g.IntN(36)-12), g.NormFloat64(), float64(int32(bits)>>g.IntN(32)),
			pick(g, 1e-6, 1e21, math.NaN(), math.Inf(-1), math.Copysign(0, -1))))
	case v.Type() == reflect.TypeFor[json.Number]():
		v.SetString(pick(g, otherTokens...))
	case k == reflect.String:
		v.SetString(g.text())
	case k == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		g.fill(v.Elem(), depth-1)
	case v.Type() == reflect.TypeFor[json.RawMessage]():
		v.SetBytes(g.mutate([]byte(pick(g, `{"a": [1, "<é>"]}`, `{"a":[1,"b",{},true],"c":null}`, `"text"`, "-1.5e3"))))
	case k == reflect.Interface:
		content := reflect.New(pick(g, g.typ(1), pick(g, typesOf(0.0, "", []any{}, map[string]any{})...))).Elem()
		g.fill(content, depth-1)
		if content.Type().AssignableTo(v.Type()) {
			v.Set(content)
		}
	case k == reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		for range g.IntN(4) {
			key, item := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
			g.fill(key, depth)
			g.fill(item, depth-1)
			v.SetMapIndex(key, item)
		}
	case k == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), g.IntN(6), 6))
		fallthrough
	case k == reflect.Array:
		for i := range v.Len() {
			g.fill(v.Index(i), depth-1)
		}
	case k == reflect.Struct:
		for i := range v.NumField() {
			g.fill(v.Field(i), depth-1)
		}
	}
}

var (
	token       = regexp.MustCompile(`"(\\.|[^"])*"|[\w.+-]+|.`)
	otherTokens = strings.Fields(`null true false nul [] {} [null] [1,2] , : ] } "" 0 -0 - 01 -01 +1 1. .5 1.0 1e2 1E+2
		1e 1e-400 1e39 1e400 0x1 1_0 NaN 127 128 -128 -129 255 256 65536 2147483648 4294967296 9223372036854775807
		9223372036854775808 -9223372036854775808 -9223372036854775809 18446744073709551615 18446744073709551616
		184467440737095516150 "1" "a" "\u0041" "key" "userid" "ſ" "QQ==" "QR==" "QQ" "QQ\n==" "2020-01-02T3:04:05Z"
		"2020-01-02T03:04:05,1Z" "2020-01-02T03:04:05+24:00" "2020-01-02T03:04:05-00:60" "2020-02-30T03:04:05Z"`)
	escapes = strings.Fields(`\/ \b \' \x \u00e9 \u00E9 \u+123 \u12 \ud83d\ude00 \ud83d \ude00 \ud83d\u0041 \ufffd < _`)
)

// mutate changes a text, into one that may be invalid.
func (g generator) mutate(text []byte) []byte {
	tokens := token.FindAllIndex(text, -1)
	if tokens == nil {
		return text
	}

	i := g.IntN(len(tokens))
	from, to := tokens[i][0], tokens[i][1]
	var with []byte
	switch g.IntN(10) {
	case 0:
		with = pick(g, bytes.ToUpper, bytes.ToLower)(text[from:to])
	case 1:
		to = from
		with = []byte(pick(g, " ", "\t\r\n", "\v"))
	case 2:
		from += g.IntN(to - from + 1)
		to = from
		with = pick(g, []byte(pick(g, escapes...)), []byte{byte(g.Uint32())})
	case 3, 4: // drops or repeats tokens, such as those of a field
		to = tokens[min(i+pick(g, 0, 1, 3, 3, 50), len(tokens)-1)][1]
		with = bytes.Repeat(text[from:to], 2*g.IntN(2))
	case 5: // repeats a field with another value
		with = fmt.Appendf(nil, "%s:%s,%[1]s", text[from:to], pick(g, "1", "[]", "{}", "[null]", `"QQ=="`, "true"))
	default:
		with = []byte(pick(g, otherTokens...))
	}
	return slices.Concat(text[:from], with, text[to:])
}
