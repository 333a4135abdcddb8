package fsmbuild

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// older is limited in a package with another name, and changed has another constructor.
var (
	older   = strings.Replace(limited, "package app", "package old", 1)
	changed = strings.Replace(limited, "(limit int)", "(limit int, _ bool)", 1)
)

const testHeader = "package app\nimport \"testing\"\n"

func buildOld(t *testing.T, files map[string]string) (*Built, error) {
	root := writeModule(t, files)
	defer checkUnchanged(t, root, files)
	return BuildOld(t.Context(), root+"/old", root+"/app", Options{Scratch: t.TempDir()})
}

func TestBorrow(t *testing.T) {
	b, err := buildOld(t, map[string]string{
		"old/app.go":      older + "type row struct{ seen int }",
		"old/app_test.go": strings.Replace(limitedTest, "package app", "package old", 1) + "func Open() {}",
		"app/app.go":      limited + "type row struct{ seen, young int //lockstep:local\n}\nvar Young int",
		"app/app_test.go": testHeader + `func init() { extra = 2 }
func init() { Young++ }
func Open() *FSM { return NewFSM(7) }
func (*FSM) InvariantYoung() bool { return Young > 0 }
func TestApply(*testing.T) { Young++ }`,
		"app/x_test.go": `package app_test
import ("testing"; "m/app"; "m/raft")
//lockstep:local app.FSM.hits Young
func lockstepFSM(testing.TB) raft.FSM { return app.Open() }`,
	})
	if err != nil {
		t.Fatal(err)
	}
	check(t, serve(t, b, `{"Op":"set","Limit":9}`), "old.FSM [] [0]")
	check(t, b.Caveats, "[the old machine was created by the new version's lockstepFSM")
	check(t, b.Warnings, "(borrowed_app_test.go:4:15: undefined: Young)")

	glue := string(slices.Concat(slices.Collect(maps.Values(b.files))...))
	for _, name := range []string{`"m/old.FSM.hits"`, `"m/old.row.seen"`} {
		if !strings.Contains(glue, name) {
			t.Errorf("%s is not local", name)
		}
	}

	setCache(t)
	r, err := b.RecordTests(t.Context(), RecordOptions{})
	check(t, fmt.Sprint(logsOf(t, r, err), r.Problems), "[TestApply 5 0 2] []")
}

func TestCreationOfTheOldMachine(t *testing.T) {
	const function = testHeader + "func lockstepFSM(testing.TB) *FSM { return open() }\n"
	const unfit = function + "func open() *FSM { return NewFSM(9, true) }"
	const external = `package app_test
import ("testing"; "m/app")
func lockstepFSM(testing.TB) *app.FSM { return app.NewFSM(9) }`
	for _, c := range []struct {
		name          string
		files         map[string]string
		want, wantErr string
	}{{
		name: "its own function",
		files: map[string]string{"old/a_test.go": function + "func open() *FSM { return NewFSM(9) }",
			"app/app.go": limited, "app/a_test.go": function + "func open() *FSM { return NewFSM(1) }"},
	}, {
		name: "its own function fails",
		files: map[string]string{"old/a.go": "package app\nfunc lockstepFSM() *FSM { panic(0) }", "app/app.go": limited,
			"app/a.go": "//go:build lockstep\n\npackage app\nconst n = 9\nfunc lockstepFSM() *FSM { return NewFSM(n) }"},
		want: "its own lockstepFSM cannot be used",
	}, {
		name:  "a copy that imports the new version",
		files: map[string]string{"app/app.go": limited, "app/a_test.go": external, "old/a_test.go": external},
		want:  "app.FSM of the new version",
	}, {
		name: "its own helper",
		files: map[string]string{"old/a_test.go": "package app\nfunc open() *FSM { return NewFSM(9) }",
			"app/a_test.go": unfit},
		want: "with the old tests' open",
	}, {
		name:  "its constructor",
		files: map[string]string{"old/a.go": "package app\nfunc New() *FSM { return NewFSM(9) }", "app/a_test.go": unfit},
		want:  "created by New(), perhaps with other settings",
	}, {
		name:    "no guessed limit",
		files:   map[string]string{"app/a_test.go": unfit},
		wantErr: "too many arguments in call to NewFSM",
	}, {
		name: "not the new machine",
		files: map[string]string{"old/app.go": "package app", "app/app.go": "package app", "core/core.go": limited,
			"app/a_test.go": testHeader + "import core \"m/core\"\n" +
				"func lockstepFSM(testing.TB) any { return core.NewFSM(9) }"},
		wantErr: "whose Apply is not the old version's",
	}} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			files := map[string]string{"old/app.go": limited, "app/app.go": changed}
			maps.Copy(files, c.files)
			switch b, err := buildOld(t, files); {
			case c.wantErr != "":
				check(t, err, c.wantErr)
				check(t, err, "Put a lockstepFSM into ")
			case err != nil:
				t.Fatal(err)
			default:
				check(t, fmt.Sprint(b.Caveats, b.Warnings), c.want)
				if strings.Contains(c.want, "other settings") {
					check(t, b.Warnings, "). Put a lockstepFSM into ")
				}
				check(t, serve(t, b, `{"Op":"set","Limit":9}`), "app.FSM [] [0]")
			}
		})
	}
}

func TestBriefKeepsTheFirstCompilerError(t *testing.T) {
	first := "a_test.go:1:2: too many arguments in call to " + strings.Repeat("N", 300)
	err := errors.New(first + "\n\thave (number)\n\twant ()\na_test.go:3:4: undefined: Default")
	check(t, briefReason(err), first+" have (number) want (); more errors follow")
}
