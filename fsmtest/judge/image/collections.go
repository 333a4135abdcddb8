package image

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// elements returns the image of a slice or an array.
func (w *walker) elements(v reflect.Value) *Image {
	elem := v.Type().Elem()
	if elem.Kind() == reflect.Uint8 && elem.PkgPath() == "" {
		return w.text(string(v.Bytes()), v.Len() == 0)
	}
	if v.Len() == 0 {
		return emptyList
	}
	isHeap := w.layoutOf(v.Type()).isHeap
	if v.Len() >= maxShown && isNumber(elem) && !isHeap {
		return numbersImage(v)
	}

	parts := make([]Part, v.Len())
	for i := range parts {
		parts[i].Image = w.walk(v.Index(i))
	}
	if isHeap { // the order of a heap's elements depends on the insertion order
		w.heaps = append(w.heaps, slices.Clone(parts))
		return joinUnordered(parts).with(heaped | pending)
	}
	return join(List, parts)
}

// numbersImage returns a hash of a long list of numbers or flags.
func numbersImage(v reflect.Value) *Image {
	var sum uint64
	for i := range v.Len() {
		var bits uint64
		switch n := v.Index(i); {
		case n.CanInt():
			bits = uint64(n.Int())
		case n.CanUint():
			bits = n.Uint()
		case n.CanFloat():
			bits = math.Float64bits(n.Float())
		case n.Bool():
			bits = 1
		}
		sum = Mix(sum, bits)
	}
	return NewLeaf(Leaf, fmt.Sprintf("%d numbers with the hash %016x", v.Len(), sum), false)
}

// entries returns the image of a map.
func (w *walker) entries(v reflect.Value) *Image {
	if v.Len() == 0 {
		return emptyTable
	}
	parts := make([]mapEntry, 0, v.Len())
	for entries := v.MapRange(); entries.Next(); {
		parts = append(parts, w.entry(entries.Key(), entries.Value()))
	}
	return w.table(parts)
}

// mapEntry is a map entry whose value has not been walked yet.
type mapEntry struct {
	name string // as a path shows it
	// key is nil for a string or an integer.
	key   *Image
	value reflect.Value
}

func (w *walker) entry(key, value reflect.Value) mapEntry {
	e := mapEntry{value: value}
	switch {
	case key.Kind() == reflect.String:
		e.name = keyName(key.String())
	case key.CanInt():
		e.name = "[" + strconv.FormatInt(key.Int(), 10) + "]"
	case key.CanUint() && key.Kind() != reflect.Uintptr:
		e.name = "[" + strconv.FormatUint(key.Uint(), 10) + "]"
	case key.Kind() == reflect.Slice && key.Type().Elem().Kind() == reflect.Uint8:
		e.name = keyName(string(key.Bytes()))
	case !key.IsValid(): // nil in a sync.Map
		e.name = "[nil]"
	default:
		e.key = w.walkCopy(key)
		text := e.key.format(3)
		isCut := strings.Contains(text, "...") || strings.Contains(text, " entries")
		if len(text) >= 80 || isCut || strings.Contains(text, "1 entry") {
			text = fmt.Sprintf("%s #%x", key.Type(), e.key.Sum)
		}
		if e.key.typ != "string" { // a snapshot may turn the key 5 into 5.0
			text = typed(e.key, text)
		}
		e.name = "[" + text + "]"
	}
	return e
}

func keyName(key string) string { return "[" + strconv.Quote(key) + "]" }

// table returns the image of a map with the given entries. It walks them sorted by name, because the image of a cycle
// depends on where the walk enters it.
func (w *walker) table(entries []mapEntry) *Image {
	slices.SortStableFunc(entries, func(a, b mapEntry) int { return strings.Compare(a.name, b.name) })
	parts := make([]Part, len(entries))
	lacksNames := false
	for i, e := range entries {
		parts[i] = Part{e.name, w.walkCopy(e.value)}

		// Distinct keys can have one name, such as pointers to equal values.
		isRepeated := i > 0 && entries[i-1].name == e.name
		lacksNames = lacksNames || isRepeated || e.key.is(pending)
	}
	if !lacksNames {
		return join(Table, parts)
	}

	// These names would depend on the order in which the map has listed its keys.
	for i, e := range entries {
		key := e.key
		if key == nil {
			key = NewLeaf(Leaf, strings.Trim(e.name, "[]"), false)
		}
		parts[i] = pair(key, parts[i].Image)
	}
	return joinUnordered(parts)
}

// pair returns an entry of a map as an element of a list.
func pair(key, value *Image) Part {
	return Part{Image: join(Record, []Part{{".key", key}, {".value", value}})}
}
