package image

import (
	"context"
	"database/sql"
	"errors"
	"reflect"
	"slices"
	"strings"
	"time"
)

// queryTime is the limit on reading an SQL database. The machine may hold its only connection.
const queryTime = 2 * time.Second

// sqlImage captures the schema and rows of an SQLite database. Other databases, and closed ones, are not read.
func sqlImage(w *walker, v reflect.Value) *Image {
	ctx, cancel := context.WithTimeout(context.Background(), queryTime)
	defer cancel()
	db := v.Addr().Interface().(*sql.DB)
	schema, err := w.rows(ctx, db, "SELECT name, sql FROM sqlite_master WHERE type = 'table' ORDER BY name")
	if err != nil {
		w.survey.recordUnread(v.Type())
		return NewLeaf(Leaf, "a database", false)
	}

	slices.SortFunc(schema.Parts, func(a, b Part) int { return strings.Compare(a.Parts[0].Text, b.Parts[0].Text) })
	parts := []Part{{".schema", schema}}
	for _, row := range schema.Parts {
		parts = append(parts, w.sqlTable(ctx, db, row.Parts[0].Text))
	}
	w.survey.recordRead()
	return join(Table, parts)
}

func (w *walker) sqlTable(ctx context.Context, db *sql.DB, name string) Part {
	rows, err := w.rows(ctx, db, `SELECT * FROM "`+strings.ReplaceAll(name, `"`, `""`)+`"`)
	if err != nil {
		rows = NewLeaf(Leaf, "error "+err.Error(), false)
		rows.Unread = true
	}
	return Part{"." + name, rows}
}

// rows returns the result of a query. A table has no order.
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
			row[i] = Part{"." + columns[i], w.walkAny(value)}
		}
		all = append(all, Part{Image: join(Record, row)})
	}
	return joinUnordered(all), rows.Err()
}
