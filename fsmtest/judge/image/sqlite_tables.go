package image

import (
	"context"
	"database/sql"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

// sqliteTables returns the parts of a database's image: its schema, the numbers in its header, and its tables.
func (w *walker) sqliteTables(db querier) []Part {
	// The tables sqlite_stat have the statistics of ANALYZE, which are no data.
	const all = "SELECT name, sql, type, tbl_name FROM sqlite_master WHERE name NOT LIKE 'sqlite_stat_'"
	objects := w.query(db, all).Parts

	var shadows []string
	for _, object := range objects {
		shadows = append(shadows, shadowTables(object.Parts[0].Text, object.Parts[1].Text)...)
	}

	var schema, tables []Part
	for _, object := range objects {
		name, text, kind, table := object.Parts[0], object.Parts[1], object.Parts[2].Text, object.Parts[3].Text
		switch {
		case slices.Contains(shadows, table):
			continue
		case table == "sqlite_sequence":
			// This table outlasts the tables that needed it, so it is optional while it has no sequence in use.
			sequences := w.query(db, "SELECT * FROM sqlite_sequence WHERE seq != 0")
			if len(sequences.Parts) == 0 {
				sequences = sequences.with(optional)
			}
			tables = append(tables, Part{"." + table, sequences})
			continue
		case kind == "table":
			hidesRowIDs := slices.Contains(shadows, table+"_docsize")
			tables = append(tables, Part{"." + table, w.sqliteRows(db, table, hidesRowIDs)})
		}

		if text.Form == Quoted {
			text.Image = w.walkAny(withoutQuotes(text.Text))
		}
		schema = append(schema, Part{Image: join(Record, []Part{name, text})})
	}

	parts := []Part{{".sqlite_master", joinUnordered(schema)}}
	for _, pragma := range []string{"application_id", "user_version"} {
		parts = append(parts, Part{".pragma_" + pragma, w.query(db, "PRAGMA "+pragma).Parts[0].Parts[0].Image})
	}
	return append(parts, tables...)
}

var (
	virtualTable  = regexp.MustCompile(`(?is)^CREATE VIRTUAL TABLE .*?\bUSING\s+\W?(\w+)`)
	contentOption = regexp.MustCompile(`(?i)[(,]\s*content\s*=`)
)

// moduleOf returns the module of the virtual table that a statement creates, or "".
func moduleOf(statement string) string {
	if match := virtualTable.FindStringSubmatch(statement); match != nil {
		return strings.ToLower(match[1])
	}
	return ""
}

// shadowTables returns the names of the internal tables of a virtual table that are not compared. They hold its layout,
// which depends on the history of its writes.
func shadowTables(table, statement string) (names []string) {
	module := moduleOf(statement)
	var suffixes []string
	switch module {
	case "fts3", "fts4":
		suffixes = []string{"segdir", "segments", "stat"}
	case "fts5":
		suffixes = []string{"data", "idx"}
	case "geopoly", "rtree", "rtree_i32":
		suffixes = []string{"node", "parent", "rowid"}
	}

	// If a full-text index has its content elsewhere, only the table docsize shows which documents it has.
	if strings.HasPrefix(module, "fts") && !contentOption.MatchString(statement) {
		suffixes = append(suffixes, "content", "docsize")
	}
	for _, suffix := range suffixes {
		names = append(names, table+"_"+suffix)
	}
	return names
}

var (
	// quotedToken matches a comment, a string or a quoted name, and a keyword before it that decides which it is.
	quotedToken = regexp.MustCompile(`(?is)--[^\n]*|/\*.*?\*/|(\b(?:DEFAULT|TABLE)\s+)?` +
		"((?:'[^']*')+|(?:\"[^\"]*\")+|(?:`[^`]*`)+|\\[[^]]*])")
	plainName = regexp.MustCompile(`^[\pL_][\pL\d_]*$`)
)

// withoutQuotes returns a statement without the quotes around plain names. ALTER TABLE adds those.
func withoutQuotes(statement string) string {
	return quotedToken.ReplaceAllStringFunc(statement, func(token string) string {
		match := quotedToken.FindStringSubmatch(token)
		keyword, quoted := strings.ToUpper(strings.TrimSpace(match[1])), match[2]
		if quoted == "" || keyword == "DEFAULT" || quoted[0] == '\'' && keyword != "TABLE" {
			return token
		}

		name := quoted[1 : len(quoted)-1]
		if !plainName.MatchString(name) {
			name = `"` + name + `"`
		}
		return match[1] + name
	})
}

func quoteName(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// sqliteRows returns the rows of a table. withRowID adds the column rowid, which is a full-text table's only key.
func (w *walker) sqliteRows(db querier, table string, withRowID bool) *Image {
	read := func(columns string) *Image {
		rows, err := w.rows(db, "SELECT "+columns+" FROM "+quoteName(table))
		if err != nil {
			w.survey.recordUnread(reflect.TypeFor[sql.DB]())
			return newUnread(queryFailure + err.Error())
		}
		return rows
	}
	if withRowID {
		return read("*, rowid AS rowid")
	}

	// Drivers convert dates and bools by the declared type of their column, which may lose the stored value. An
	// expression has no declared type, so each such column is selected again as +column.
	columns := "*"
	var converted []int
	for i, column := range columnsOf(db, table) {
		if convertedType.MatchString(column.DatabaseTypeName()) {
			columns += ", +" + quoteName(column.Name())
			converted = append(converted, i)
		}
	}
	rows := read(columns)
	if converted == nil || rows.Unread {
		return rows
	}

	// Each extra column is merged into its original.
	for n, row := range rows.Parts {
		width := len(row.Parts) - len(converted)
		for i, column := range converted {
			row.Parts[column].Image = asStored(row.Parts[column].Image, row.Parts[width+i].Image)
		}
		rows.Parts[n].Image = join(Record, row.Parts[:width])
	}
	return joinUnordered(rows.Parts)
}

// convertedType matches the declared types of the columns that drivers convert.
var convertedType = regexp.MustCompile(`(?i)bool|date|time`)

// columnsOf returns the columns of a table, or nil if that cannot be read.
func columnsOf(db querier, table string) []*sql.ColumnType {
	rows, err := db.QueryContext(context.Background(), "SELECT * FROM "+quoteName(table)+" LIMIT 1")
	if err != nil {
		return nil
	}
	defer rows.Close()

	columns, _ := rows.ColumnTypes() // it fails only after Close
	return columns
}

// storedAs separates a time from the value that a database has for it.
const storedAs = ", stored as "

// asStored returns the image of a column, given the value as the driver has converted it and as it is stored. That is
// the stored value, except that a date also keeps its parsed time, for Instant. A date that the driver cannot parse has
// become the zero time, and counts as no date.
func asStored(converted, value *Image) *Image {
	if converted.typ != "time.Time" || converted.Text == "0001-01-01T00:00:00Z" {
		return value
	}
	return withType(newScalar(fmt.Sprint(converted.Text, storedAs, value), false), converted.typ)
}

// Instant is like String, but leaves out how a database has stored a time.
func (m *Image) Instant() string {
	text, _, _ := strings.Cut(m.String(), storedAs)
	return text
}
