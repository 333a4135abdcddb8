package upgrade

import (
	"strings"
	"testing"
)

// resolveServices resolves the directives of a package app that imports the service users and the package schema. code
// has further declarations for each. app must declare the type of its state, T.
func resolveServices(t *testing.T, code services) (d *Directives, diagnostics string) {
	f := newFixture(t,
		sample{"m/schema", "package schema\ntype Key int\n" + code.schema},
		sample{"m/users", "package users\nimport \"m/schema\"\ntype ID schema.Key\ntype T struct{}\ntype old struct{}\n" +
			"func New() *T { return nil }\n" + code.users},
		sample{"m", "package app\nimport (\"m/users\"; _ \"m/schema\")\ntype old struct{}\n" +
			"func New() *T { return nil }\nfunc (*T) Put(users.ID) {}\n" + code.app})
	d = f.program().Directives
	return d, strings.Join(f.diagnostics, "\n")
}

type services struct{ app, users, schema string }

func TestVersionsOfOtherPackages(t *testing.T) {
	const plain, holder = "type T struct{}\n", "type T struct{ byID map[int]*users.T }\n"
	version := func(n string) string { return "//lockstep:version " + n + "\n\n" }
	migrate := func(n string) string {
		return "//lockstep:migrate " + n + "\nfunc (*T) up(*old) error { return nil }\n"
	}
	nested := func(name string) string {
		return "//lockstep:migrate 1\nfunc (*" + name + ") up(*struct{}) error { return nil }\n"
	}
	row := "type Row struct{}\n" + nested("Row")

	for _, c := range []struct {
		name       string
		code       services
		want       programVersion
		migrations int
		diagnostic string
	}{
		{name: "version from anywhere", code: services{app: plain + migrate("1"), schema: version("4")},
			want: programVersion{number: 4, source: "m/schema"}, migrations: 1},
		{name: "own version first", code: services{app: plain + version("3"), users: version("2")},
			want: programVersion{number: 3}},
		{name: "version of a service", code: services{app: plain + migrate("1"), users: version("2")},
			want: programVersion{number: 2, source: "m/users", sharedWith: "m/users"}, migrations: 1,
			diagnostic: "also gives package app version 2"},
		{name: "migration from that version", code: services{app: plain + migrate("2"), schema: version("2")},
			want: programVersion{number: 2, source: "m/schema"}, migrations: 1,
			diagnostic: "write //lockstep:version 3 in package app"},
		{name: "two imported versions", code: services{app: plain, users: version("2"), schema: version("3")},
			want: programVersion{number: 3, source: "m/schema"}, diagnostic: "write its own in package app"},
		{name: "migration of a service", code: services{app: plain + migrate("1"), users: migrate("1")}, migrations: 1},
		{name: "second migration", migrations: 2, diagnostic: "add its fields and its code to up",
			code: services{app: plain + migrate("1") + strings.Replace(migrate("1"), "up", "again", 1)}},
		{name: "nested migration", code: services{app: "type T struct{ parts []part }\ntype part struct{}\n" +
			nested("part") + migrate("1")}, migrations: 2},
		{name: "nested migration in an imported package", migrations: 1,
			code: services{app: "type T struct{ users.Rows }\n", users: "type Rows []schema.Row\n", schema: row}},
		{name: "nested migration behind an interface", code: services{app: "type T struct{ v any }\n", schema: row},
			migrations: 1},
		{name: "nested migration of a type that is not held", code: services{app: plain, schema: row}},
		{name: "nested migration of a service", code: services{app: "type T struct{ v any }\n", users: row}},
		{name: "migration of a part", code: services{app: holder, users: migrate("1")},
			diagnostic: "must be a method of *T"},
		{name: "migration of a part, considered", code: services{app: holder + version("1"), users: migrate("1")},
			want: programVersion{number: 1}, diagnostic: "may be a service"},
	} {
		t.Run(c.name, func(t *testing.T) {
			d, diagnostics := resolveServices(t, c.code)
			if d.version != c.want || len(d.migrations) != c.migrations {
				t.Errorf("got %+v and %d migrations", d.version, len(d.migrations))
			}
			if !strings.Contains(diagnostics, c.diagnostic) || c.diagnostic == "" && diagnostics != "" {
				t.Errorf("got the diagnostics %q, want %q", diagnostics, c.diagnostic)
			}
		})
	}
}
