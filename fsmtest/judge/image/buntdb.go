package image

import (
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// buntImage captures the rows and indexes of BuntDB. It reads the fields, since the methods would wait for an open
// transaction. Paths keep the names of those fields, as in db.keys["a"].val, because users' directives contain them.
func buntImage(w *walker, v reflect.Value) *Image {
	for _, f := range w.infoOf(v.Type()).locks {
		w.locks.take(accessible(v.Field(f.index)), f)
	}

	out := closedImage
	if !v.FieldByName("closed").Bool() {
		parts := []Part{w.readField(v, "keys", w.buntRows), w.readField(v, "idxs", w.buntIndexes)}
		out = join(Record, parts).with(hasIndexes)
	}
	out = out.with(resident)

	// Only a database that persists has a file.
	if v.FieldByName("persist").Bool() {
		return w.fileStoreImage(library.BuntDB, out)
	}
	return w.storeImage(library.BuntDB, out)
}

// readField returns the named field of the struct v as a part, with the image that read returns. If a directive makes
// the field local, its image is nil's.
func (w *walker) readField(v reflect.Value, name string, read func(reflect.Value) *Image) Part {
	f, _ := v.Type().FieldByName(name)
	value := accessible(v.FieldByName(name))
	if mark := w.markOfField(v.Type(), f); mark != "" {
		w.noteMarked(mark, name, value)
		return Part{"." + name, nilImage}
	}
	return Part{"." + name, read(value)}
}

// buntRows returns the rows in BuntDB's tree of keys. A row that has expired by the machine's clock is optional, since
// it may already have been removed from the other machine.
func (w *walker) buntRows(tree reflect.Value) *Image {
	var rows []Part
	hasKeys := true
	eachInBunt(tree, func(item reflect.Value) {
		row := w.walk(item)
		if end, expires := buntExpiry(item); expires && w.now.After(end) {
			row = row.with(optional)
		}
		hasKeys = row.part(".key") != nil
		rows = append(rows, Part{keyName(item.FieldByName("key").String()), row})
	})

	if !hasKeys { // a directive has made the keys local
		return joinUnordered(rows)
	}
	return join(Table, rows)
}

// buntIndexes returns the definition and the order of each index in BuntDB's map of indexes.
func (w *walker) buntIndexes(byName reflect.Value) *Image {
	var indexes []Part
	for it := byName.MapRange(); it.Next(); {
		index := it.Value().Elem()
		if mark := w.markOf(index.Type()); mark != "" {
			w.noteMarked(mark, "", index)
			continue
		}
		parts := []Part{w.readField(index, "pattern", w.walk), w.readField(index, "opts", w.walk),
			w.readField(index, "btr", w.buntOrder)}
		indexes = append(indexes, Part{keyName(it.Key().String()), join(Record, parts)})
	}

	slices.SortFunc(indexes, func(a, b Part) int { return strings.Compare(a.Name, b.Name) })
	return join(Table, indexes)
}

// buntOrder returns the rows in the order of an index. The index's less function cannot be compared, but that order
// shows its effect. Rows with an expiry are left out, since a goroutine removes them by real time. The tree of a
// spatial index is nil.
func (w *walker) buntOrder(tree reflect.Value) *Image {
	if tree.IsNil() {
		return nilImage
	}

	var rows []Part
	eachInBunt(tree, func(item reflect.Value) {
		if _, expires := buntExpiry(item); !expires {
			rows = append(rows, Part{Image: w.walk(item)})
		}
	})
	return join(List, rows)
}

// eachInBunt visits the items of a B-tree of BuntDB in their order.
func eachInBunt(tree reflect.Value, visit func(item reflect.Value)) {
	ascend := tree.MethodByName("Ascend")
	last := ascend.Type().NumIn() - 1
	arguments := []reflect.Value{reflect.MakeFunc(ascend.Type().In(last), func(in []reflect.Value) []reflect.Value {
		visit(in[0].Elem().Elem())
		return []reflect.Value{reflect.ValueOf(true)}
	})}

	if last > 0 { // the pivot, which early versions lack
		arguments = slices.Insert(arguments, 0, reflect.Zero(ascend.Type().In(0)))
	}
	ascend.Call(arguments)
}

// buntExpiry returns the time at which an item of BuntDB expires, if it does.
func buntExpiry(item reflect.Value) (end time.Time, expires bool) {
	options := item.FieldByName("opts").Elem()
	if !options.IsValid() || !options.FieldByName("ex").Bool() {
		return time.Time{}, false
	}
	return accessible(options.FieldByName("exat")).Interface().(time.Time), true
}
