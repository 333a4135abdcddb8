package storetest

import (
	"testing"

	"github.com/jmoiron/sqlx"
	"gorm.io/driver/sqlite"
	"gorm.io/gorm"
)

type tree struct {
	Name string `gorm:"primaryKey"`
	Size int
}

func TestGorm(t *testing.T) {
	// Directives name these paths.
	for path, prepares := range map[string]bool{".db.Config.ConnPool": false, ".db.Config.ConnPool.ConnPool": true} {
		open := func(statements string) *machine[*gorm.DB, *gorm.DB] {
			dialect := sqlite.New(sqlite.Config{Conn: openSQLite(t, sqliteFile(t), statements)})
			return &machine[*gorm.DB, *gorm.DB]{db: must(gorm.Open(dialect, &gorm.Config{PrepareStmt: prepares}))}
		}
		m, committed := open(create), open(create+insert)
		wantKinds(t, m, committed, path+".trees[*]")

		m.tx = m.db.Begin()
		check(m.tx.Create(&tree{"oak", 3}).Error)
		wantEqual(t, m, committed)
		wantEqual(t, m.tx, committed.db)
		check(m.tx.Commit().Error)
		wantEqual(t, m, committed)
	}
}

func TestModelOfGormIsData(t *testing.T) {
	for _, model := range []gorm.Model{{ID: 1}, {DeletedAt: gorm.DeletedAt{Valid: true}}} {
		if m, _ := rule.Read(model); m.Zero {
			t.Errorf("%+v reads as %v", model, m)
		}
	}
}

func TestSqlx(t *testing.T) {
	type forest = machine[*sqlx.DB, *sqlx.Tx]
	m := &forest{db: sqlx.NewDb(openSQLite(t, ":memory:", create), "sqlite3")}
	committed := &forest{db: sqlx.NewDb(openSQLite(t, ":memory:", create+insert), "sqlite3")}
	committed.db.MapperFunc(sqlx.NameMapper) // a cache of its own, as in another process
	wantKinds(t, m, committed, ".db.DB.trees[*]")

	m.tx = m.db.MustBegin()
	must(m.tx.NamedExec("INSERT INTO trees VALUES (:name, :size)", tree{"oak", 3}))
	wantEqual(t, m, committed)
	check(m.tx.Commit())
	wantEqual(t, m, committed)
}
