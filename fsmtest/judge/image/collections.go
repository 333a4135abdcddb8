package image

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// walkList returns the image of a slice or an array.
func (w *walker) walkList(v reflect.Value) *Image {
	elem := v.Type().Elem()
	if elem.Kind() == reflect.Uint8 && elem.PkgPath() == "" {
		return w.textImage(string(v.Bytes()), v.Len() == 0)
	}
	if v.Len() == 0 {
		return emptyList
	}

	// A long list of numbers becomes a hash, as a long string does.
	isHeap := w.infoOf(v.Type()).isHeap
	if v.Len() >= hashedLength && isNumber(elem) && !isHeap {
		return numbersImage(v)
	}

	parts := make([]Part, v.Len())
	for i := range parts {
		parts[i].Image = w.walk(v.Index(i))
	}
	if isHeap { // the order of a heap's elements depends on the insertion order
		w.heaps = append(w.heaps, slices.Clone(parts))
		return joinUnordered(parts).with(fromHeap | unnormalized)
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

// walkMap returns the image of a map.
func (w *walker) walkMap(v reflect.Value) *Image {
	if v.Len() == 0 {
		return emptyTable
	}
	parts := make([]mapEntry, 0, v.Len())
	for entries := v.MapRange(); entries.Next(); {
		parts = append(parts, w.newMapEntry(entries.Key(), entries.Value()))
	}
	return w.walkEntries(parts)
}

// mapEntry is a map entry whose value has not been walked yet.
type mapEntry struct {
	name string // as a path shows it
	// key is nil for a string or an integer.
	key   *Image
	value reflect.Value
}

// newMapEntry returns an entry with the name that its key has in a path.
func (w *walker) newMapEntry(key, value reflect.Value) mapEntry {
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
		// Any other key is named by its text. If that is long or abridged, two keys might share it, so a hash names the
		// key.
		e.key = w.walkCopy(key)
		text := e.key.format(3)
		isCut := strings.Contains(text, "...") || strings.Contains(text, " entries")
		if len(text) >= 80 || isCut || strings.Contains(text, "1 entry") {
			text = fmt.Sprintf("%s #%x", key.Type(), e.key.Sum)
		}
		if e.key.typ != "string" { // a snapshot may turn the key 5 into 5.0
			text = withTypeName(e.key, text)
		}
		e.name = "[" + text + "]"
	}
	return e
}

func keyName(key string) string { return "[" + strconv.Quote(key) + "]" }

// walkEntries returns the image of a map with the given entries. It walks them sorted by name, because the image of a
// cycle depends on where the walk enters it.
func (w *walker) walkEntries(entries []mapEntry) *Image {
	slices.SortStableFunc(entries, func(a, b mapEntry) int { return strings.Compare(a.name, b.name) })
	parts := make([]Part, len(entries))
	lacksNames := false
	for i, e := range entries {
		parts[i] = Part{e.name, w.walkCopy(e.value)}

		// Distinct keys can have one name, such as pointers to equal values. The name of an unnormalized key is not
		// final.
		isRepeated := i > 0 && entries[i-1].name == e.name
		lacksNames = lacksNames || isRepeated || e.key.is(unnormalized)
	}
	if !lacksNames {
		return join(Table, parts)
	}

	// Such names would depend on the order in which the map has listed its keys, so the map becomes an unordered list
	// of pairs.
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
