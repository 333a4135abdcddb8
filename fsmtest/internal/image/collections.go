package image

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// elements returns the image of a slice or an array.
func (w *walker) elements(v reflect.Value) *Image {
	elem := v.Type().Elem()
	if elem.Kind() == reflect.Uint8 && elem.PkgPath() == "" {
		return textImage(string(v.Bytes()))
	}
	if v.Len() == 0 {
		return emptyList
	}

	parts := make([]Part, v.Len())
	for i := range parts {
		parts[i].Image = w.walk(v.Index(i))
	}
	if w.layoutOf(v.Type()).isHeap { // the order of a heap's elements depends on the insertion order
		w.heaps = append(w.heaps, slices.Clone(parts))
		return joinUnordered(parts).with(pending)
	}
	return join(List, parts)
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
	name  string // as a path shows it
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
		e.name = bytesName(key.Bytes())
	case !key.IsValid(): // nil in a sync.Map
		e.name = "[nil]"
	default:
		m := w.walkCopy(key)
		text := m.format(3)
		isCut := strings.Contains(text, "...") || strings.Contains(text, " entries")
		if len(text) >= 80 || isCut {
			text = fmt.Sprintf("%s #%x", key.Type(), m.Sum)
		}
		e.name = "[" + text + "]"
	}
	return e
}

func keyName(key string) string { return "[" + strconv.Quote(key) + "]" }

// bytesName returns the name of a key in a radix tree or a store. Such keys often end in a zero, which the patterns of
// Options.Ignore leave out.
func bytesName(key []byte) string { return keyName(strings.TrimRight(string(key), "\x00")) }

// table returns the image of a map with the given entries. It walks them sorted by name, because the image of a cycle
// depends on where the walk enters it.
func (w *walker) table(entries []mapEntry) *Image {
	slices.SortStableFunc(entries, func(a, b mapEntry) int { return strings.Compare(a.name, b.name) })
	parts := make([]Part, len(entries))
	for i, e := range entries {
		parts[i] = Part{e.name, w.walkCopy(e.value)}

		// Distinct keys can have one name, such as pointers to equal values.
		if i > 0 && entries[i-1].name == e.name {
			parts[i].Name = parts[i-1].Name + "'"
		}
	}
	return join(Table, parts)
}
