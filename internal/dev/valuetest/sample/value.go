package sample

import (
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"time"
)

// IsHard reports whether the value of a seed may have parts for which a call may fail: NaN, and bytes that are not
// UTF-8 behind a marshaler or the option "string".
func IsHard(seed uint64) bool { return seed%3 == 0 }

// Make returns the value of a seed.
func Make[T any](seed uint64) (v T) {
	maker{Rand: rand.New(rand.NewPCG(seed, 1)), isHard: IsHard(seed)}.fill(reflect.ValueOf(&v).Elem())
	return v
}

type maker struct {
	*rand.Rand
	isHard   bool
	isParsed bool // a marshaler or the option "string" writes the value
	depth    int
}

func pick[T any](m maker, choices ...T) T { return choices[m.IntN(len(choices))] }

func (m maker) text() (s string) {
	for range m.IntN(4) {
		s += pick(m, "a", "#", "é", "\ufffd", `\ufffd`, `\udcff`, `"`, "\\", "\x00", "<", "\u2028", "\U00010080")
		if (m.isHard || !m.isParsed) && m.IntN(3) == 0 {
			s += pick(m, "\xff", "\xfe", "\x80", "\xe2\x82", "\xed\xb3\xbf")
		}
	}
	return s
}

func (m maker) integer() int64 {
	return pick(m, 0, -1, 1234, 1<<53+1, math.MaxInt64, math.MinInt64, m.Int64())
}

func (m maker) time() time.Time {
	t := pick(m, time.Time{}, time.Unix(m.Int64N(1<<33), m.Int64N(1e9)))
	return t.In(pick(m, time.UTC, time.FixedZone("", 19800), time.FixedZone("LMT", -17762)))
}

// fillLeaf sets a value whose fields are not exported, and reports whether it is one.
func (m maker) fillLeaf(pointer any) bool {
	switch p := pointer.(type) {
	case *time.Time:
		*p = m.time()
	case *big.Int:
		p.Lsh(big.NewInt(m.integer()), m.UintN(100))
	case *big.Rat:
		p.SetFrac64(m.integer(), 1+m.Int64N(1000))
	case *big.Float:
		p.SetPrec(200).Quo(big.NewFloat(1), big.NewFloat(3))
	case *netip.Addr:
		*p = pick(m, netip.Addr{}, netip.IPv6Loopback(), netip.AddrFrom4([4]byte{192, 0, 2, byte(m.Uint32())}))
	case *Secret: // its field is documented not to be sent
	case *Set:
		m.isParsed = true
		for range m.IntN(3) {
			p.add(m.text())
		}
	case *any:
		*p = pick[any](m, nil, m.text(), m.integer(), m.Float64()*1e20, []any{m.text()}, map[string]any{m.text(): true})
	default:
		return false
	}
	return true
}

func (m maker) fill(v reflect.Value) {
	if v.CanSet() && m.fillLeaf(v.Addr().Interface()) {
		return
	}
	m.depth++
	m.isParsed = m.isParsed || v.Type() == reflect.TypeFor[Tag]() || strings.HasPrefix(v.Type().Name(), "Box[")
	isNil := m.depth > 6 || m.IntN(6) == 0

	switch kind := v.Kind(); {
	case kind == reflect.Bool:
		v.SetBool(m.IntN(2) == 0)
	case v.CanInt():
		v.SetInt(m.integer())
	case v.CanUint():
		v.SetUint(uint64(m.integer()))
	case v.CanFloat() && m.isHard && m.IntN(8) == 0:
		v.SetFloat(math.NaN())
	case v.CanFloat():
		v.SetFloat(pick(m, 0, 0.1, 1e21, -1e-7, m.NormFloat64()))
	case kind == reflect.String:
		v.SetString(m.text())
	case kind == reflect.Pointer && !isNil && v.CanSet():
		v.Set(reflect.New(v.Type().Elem()))
		m.fill(v.Elem())
	case kind == reflect.Slice && !isNil:
		v.Set(reflect.MakeSlice(v.Type(), 3, 3).Slice(0, m.IntN(4)))
		fallthrough
	case kind == reflect.Array:
		for i := range v.Len() {
			m.fill(v.Index(i))
		}
	case kind == reflect.Map && !isNil:
		m.fillMap(v)
	case kind == reflect.Struct:
		m.fillStruct(v)
	}
}

func (m maker) fillMap(v reflect.Value) {
	v.Set(reflect.MakeMap(v.Type()))
	seen := map[string]bool{}
	for range m.IntN(4) {
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		m.fill(key)
		m.fill(value)

		// Two times can be different keys, and the same instant.
		if text := describe(key); m.isHard || !seen[text] {
			seen[text] = true
			v.SetMapIndex(key, value)
		}
	}
}

// fillStruct leaves out the fields that are documented not to be sent.
func (m maker) fillStruct(v reflect.Value) {
	for i := range v.NumField() {
		f, inner := v.Type().Field(i), m
		inner.isParsed = m.isParsed || strings.HasSuffix(f.Tag.Get("json"), ",string")
		if (f.IsExported() || f.Anonymous) && f.Tag.Get("json") != "-" {
			inner.fill(v.Field(i))
		}
	}
}

// Describe returns a text in ASCII that two values share only if they are equal. Times are equal if they are the same
// instant, and a field with omitempty or embed may be nil in place of empty.
func Describe[T any](v T) string { return describe(reflect.ValueOf(&v).Elem()) }

func describeLeaf(v reflect.Value) (text string, isLeaf bool) {
	if !v.CanInterface() || v.Kind() != reflect.Struct {
		return "", false
	}
	switch leaf := v.Interface().(type) {
	case time.Time:
		return leaf.UTC().String(), true
	case big.Int:
		return leaf.String(), true
	case big.Rat:
		return leaf.String(), true
	case big.Float:
		return leaf.Text('p', 0), true
	case netip.Addr:
		return leaf.String(), true
	}
	return "", false
}

func describe(v reflect.Value) string {
	if text, isLeaf := describeLeaf(v); isLeaf {
		return text
	}

	var parts []string
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface, reflect.Slice, reflect.Map:
		if v.IsNil() {
			return "nil"
		}
	}
	switch v.Kind() {
	case reflect.Pointer:
		if target := describe(v.Elem()); target != "{Value:nil}" {
			return "&" + target
		}
		return "nil" // as documented for a pointer to a marshaler that writes null
	case reflect.Interface:
		// As documented, a number in an interface arrives as a float64.
		if held := v.Elem(); held.CanInt() {
			return new(big.Rat).SetInt64(held.Int()).String()
		} else if held.CanFloat() {
			return new(big.Rat).SetFloat64(held.Float()).String()
		}
		return v.Elem().Type().String() + ":" + describe(v.Elem())
	case reflect.String:
		return fmt.Sprintf("%+q", v.String())
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			parts = append(parts, describe(v.Index(i)))
		}
	case reflect.Map:
		for key, value := range v.Seq2() {
			parts = append(parts, describe(key)+":"+describe(value))
		}
		slices.Sort(parts)
	case reflect.Struct:
		for i := range v.NumField() {
			parts = append(parts, v.Type().Field(i).Name+":"+describeField(v.Type().Field(i), v.Field(i)))
		}
	default:
		return fmt.Sprint(v)
	}
	return "{" + strings.Join(parts, " ") + "}"
}

func describeField(f reflect.StructField, v reflect.Value) string {
	text := describe(v)
	tag := f.Tag.Get("json")
	if (strings.HasSuffix(tag, ",omitempty") || tag == ",embed") && text == "{}" {
		return "nil"
	}
	return text
}
