package image

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"
)

// boltImage captures the contents of a bbolt database's buckets, ignoring page layout. It uses reflection to avoid
// importing bbolt.
func boltImage(w *walker, v reflect.Value) *Image {
	out := NewLeaf(Leaf, "a closed database", false)
	w.survey.recordDatabase(v.Type(), true)
	view := v.Addr().MethodByName("View")
	view.Call([]reflect.Value{makeCallback(view.Type().In(0), func(args []reflect.Value) {
		out = w.buckets(args[0])
	})})
	return out
}

// buckets returns the image of a bbolt transaction or bucket, with all nested buckets.
func (w *walker) buckets(in reflect.Value) *Image {
	var parts []Part
	if next := in.MethodByName("Sequence"); next.IsValid() {
		if n := next.Call(nil)[0].Uint(); n > 0 {
			parts = append(parts, Part{".Sequence()", w.walkCopy(reflect.ValueOf(n))})
		}
	}
	each := in.MethodByName("ForEach")
	each.Call([]reflect.Value{makeCallback(each.Type().In(0), func(args []reflect.Value) {
		name, value := w.key(args[0]), args[1]
		switch {
		case value.Kind() == reflect.Pointer: // Tx.ForEach passes a top-level bucket
			parts = append(parts, Part{name, w.buckets(value)})
		case value.IsNil(): // Bucket.ForEach passes a nil value for a nested bucket
			parts = append(parts, Part{name, w.buckets(in.MethodByName("Bucket").Call(args[:1])[0])})
		default:
			parts = append(parts, Part{name, NewLeaf(Quoted, string(value.Bytes()), false)})
		}
	})})
	return join(Table, parts)
}

// makeCallback returns a function value of type t that passes its arguments to f and returns a nil error.
func makeCallback(t reflect.Type, f func([]reflect.Value)) reflect.Value {
	return reflect.MakeFunc(t, func(args []reflect.Value) []reflect.Value {
		f(args)
		return []reflect.Value{reflect.Zero(t.Out(0))}
	})
}

const queryTime = 2 * time.Second // limit on reading an SQL database; the machine may hold its only connection

// sqlImage captures the schema and rows of an SQLite database. Other databases, and closed ones, are not read.
func sqlImage(w *walker, v reflect.Value) *Image {
	ctx, cancel := context.WithTimeout(context.Background(), queryTime)
	defer cancel()
	db := v.Addr().Interface().(*sql.DB)
	schema, err := w.rows(ctx, db, "SELECT name, sql FROM sqlite_master WHERE type = 'table' ORDER BY name")
	if w.survey.recordDatabase(v.Type(), err == nil); err != nil {
		return NewLeaf(Leaf, "a database", false)
	}
	parts := []Part{{".schema", schema}}
	slices.SortFunc(schema.Parts, func(a, b Part) int { return strings.Compare(a.Parts[0].Text, b.Parts[0].Text) })
	for _, row := range schema.Parts {
		name := row.Parts[0].Text
		held, err := w.rows(ctx, db, `SELECT * FROM "`+strings.ReplaceAll(name, `"`, `""`)+`"`)
		if err != nil {
			held = NewLeaf(Leaf, "error "+err.Error(), false)
			held.Unread = true
		}
		parts = append(parts, Part{"." + name, held})
	}
	return join(Table, parts)
}

func (w *walker) rows(ctx context.Context, db *sql.DB, query string) (out *Image, err error) {
	rows, err := db.QueryContext(ctx, query)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	columns, err := rows.Columns()
	if err != nil {
		return nil, err
	}
	var all []Part
	for rows.Next() {
		values, to := make([]any, len(columns)), make([]any, len(columns))
		for i := range values {
			to[i] = &values[i]
		}
		if err := rows.Scan(to...); err != nil {
			return nil, err
		}
		row := make([]Part, len(columns))
		for i, value := range values {
			row[i] = Part{"." + columns[i], w.walkCopy(reflect.ValueOf(&value).Elem())}
		}
		all = append(all, Part{Image: join(Record, row)})
	}
	slices.SortFunc(all, func(a, b Part) int { return cmp.Compare(a.Sum, b.Sum) }) // a table has no order
	return join(List, all), rows.Err()
}

// PlainFiles returns the sizes of the files in dirs, by path. It leaves out database files and those that it cannot
// read.
func PlainFiles(dirs []string) map[string]int64 {
	sizes := map[string]int64{}
	for _, dir := range dirs {
		_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
			if err == nil && entry.Type().IsRegular() && !isDatabaseFile(path) {
				if info, err := entry.Info(); err == nil {
					sizes[path] = info.Size()
				}
			}
			return nil
		})
	}
	return sizes
}

// isDatabaseFile recognises a database of bbolt or SQLite by its header, and SQLite's other files by their names.
func isDatabaseFile(path string) bool {
	for _, suffix := range []string{"-wal", "-shm", "-journal"} {
		path = strings.TrimSuffix(path, suffix)
	}
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	var head [20]byte
	_, _ = io.ReadFull(f, head[:]) // a short file fails both comparisons below
	const boltMagic = 0xED0CDAED
	return string(head[:16]) == "SQLite format 3\x00" || binary.NativeEndian.Uint32(head[16:]) == boltMagic
}
