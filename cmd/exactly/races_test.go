//go:build linux && amd64

package main

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

func goCommand(t *testing.T, folder string, args ...string) {
	t.Helper()
	c := exec.Command("go", args...)
	c.Dir = folder
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("go %v: %v\n%s", args, err, out)
	}
}

var seedFails = regexp.MustCompile(`exactly: seed (\d+) fails`)

// number is what the pattern's group matches in text.
func number(t *testing.T, pattern *regexp.Regexp, text string) int {
	t.Helper()
	found := pattern.FindStringSubmatch(text)
	if found == nil {
		t.Fatalf("no %q in:\n%s", pattern, text)
	}
	n, _ := strconv.Atoi(found[1])
	return n
}

// buildRaces builds the catalogue without symbols, as go test does.
func buildRaces(t *testing.T, flags ...string) string {
	program := filepath.Join(t.TempDir(), "races")
	goCommand(t, "testdata/races", append([]string{"build", "-ldflags=-s -w", "-o", program}, flags...)...)
	return program
}

// find returns the first seed with which a race fails. The failure must repeat.
func find(t *testing.T, program, race string, from int) int {
	t.Helper()
	_, errs := command(t, 1, "-seeds", fmt.Sprint(from, "-2000"), program, race)
	if !strings.Contains(errs, "It fails again in the same way.") || strings.Contains(errs, "between lines") {
		t.Errorf("%s: %s", race, errs)
	}
	return number(t, seedFails, errs)
}

func TestRacesBetweenLinesAreFound(t *testing.T) {
	needTracing(t)
	longtest.Require(t, "builds programs and runs many seeds")
	program := buildRaces(t)
	for _, race := range []string{"lost-update", "check-then-act", "close-send", "late-add", "load-store", "one-line", "lock-order", "warm"} {
		command(t, 0, program, race)
		t.Log(race, "fails with seed", find(t, program, race, 1))
	}
}

// TestRacesAreFoundInEveryKindOfBuild: the last two compile the standard library anew, so only make flaky has them.
func TestRacesAreFoundInEveryKindOfBuild(t *testing.T) {
	needTracing(t)
	longtest.Require(t, "builds programs and runs many seeds")
	flags := []string{"-race", "-cover", "-gcflags=-N -l", "-trimpath=false"} // the Makefile's GOFLAGS has -trimpath
	if os.Getenv("LOCKSTEP_FLAKY") != "" {
		flags = append(flags, "-buildmode=pie", "-trimpath")
	}
	for _, flag := range flags {
		t.Log(flag, "fails with seed", find(t, buildRaces(t, flag), "lost-update", 1))
	}
}

func TestACorrectProgramPassesAndRepeats(t *testing.T) {
	needTracing(t)
	longtest.Require(t, "builds programs and runs many seeds")
	program := buildRaces(t)
	for seed := range 8 {
		command(t, 0, "-check", "-orders", "-seed", fmt.Sprint(seed), program, "correct")
	}
}

func TestWaitsDoNotAddUpToAFalseAlarm(t *testing.T) {
	needTracing(t)
	longtest.Require(t, "builds programs and runs many seeds")
	command(t, 0, "-seeds", "1-50", buildRaces(t), "pipeline")
}

func TestAFailureTellsItsDelay(t *testing.T) {
	needTracing(t)
	longtest.Require(t, "builds programs and runs many seeds")
	program, reported := buildRaces(t), regexp.MustCompile(`held goroutines back for [1-9]\S+`)
	_, search := command(t, 1, "-seeds", "1-2000", program, "lost-update")
	_, alone := command(t, 1, "-orders", "-seed", fmt.Sprint(number(t, seedFails, search)), program, "lost-update")
	if !reported.MatchString(search) || reported.FindString(search) != reported.FindString(alone) {
		t.Errorf("the search:\n%s\nthe seed alone:\n%s", search, alone)
	}
}

// TestACallForAllThreadsReturns: with -race the C library sends the signals, and otherwise Go's runtime does.
func TestACallForAllThreadsReturns(t *testing.T) {
	needTracing(t)
	longtest.Require(t, "builds programs and runs many seeds")
	for _, program := range []string{buildRaces(t), buildRaces(t, "-race")} {
		command(t, 0, "-check", program, "setgid")
		command(t, 0, "-seeds", "1-8", program, "setgid")
	}
}

// TestWhyNamesTheLineOfARace: a failure may need two choices, and the last one may lie elsewhere. So a few seeds are
// tried.
func TestWhyNamesTheLineOfARace(t *testing.T) {
	needTracing(t)
	longtest.Require(t, "builds programs and runs many seeds")
	source, err := os.ReadFile("testdata/races/main.go")
	if err != nil {
		t.Fatal(err)
	}
	program, seed, out := buildRaces(t), 0, ""
	for range 5 {
		seed = find(t, program, "lost-update", seed+1)
		out, _ = command(t, 0, "-why", "-seed", fmt.Sprint(seed), program, "lost-update")
		_, lost, _ := strings.Cut(out, "lost the processor")
		lost, _, _ = strings.Cut(lost, "\n---")
		for i, line := range strings.Split(string(source), "\n") {
			if strings.HasSuffix(line, "// the gap") && strings.Contains(lost, fmt.Sprintf("races/main.go:%d ", i+1)) {
				return
			}
		}
	}
	t.Errorf("no line in the gap is named; seed %d:\n%s", seed, out)
}

// TestWhyPassesOverTheRuntime: its goroutines, as the one for finalizers, often come first and explain nothing.
func TestWhyPassesOverTheRuntime(t *testing.T) {
	needTracing(t)
	longtest.Require(t, "builds programs and runs many seeds")
	program, seed := filepath.Join(t.TempDir(), "finalizer"), 0
	goCommand(t, "testdata/finalizer", "build", "-o", program)
	for range 6 {
		seed = find(t, program, "", seed+1)
		out, _ := command(t, 0, "-why", "-seed", fmt.Sprint(seed), program, "")
		_, went, _ := strings.Cut(out, "this one went on instead")
		if went, _, _ = strings.Cut(went, "\n---"); strings.Contains(went, "created by runtime.") {
			t.Errorf("seed %d%s", seed, went)
		}
	}
}

// TestAnUnknownTableIsNamed: the search goes on without it. Here the section's header points to other bytes, which the
// program does not notice.
func TestAnUnknownTableIsNamed(t *testing.T) {
	needTracing(t)
	longtest.Require(t, "builds programs and runs many seeds")
	program := buildRaces(t)
	data, err := os.ReadFile(program)
	if err != nil {
		t.Fatal(err)
	}
	f, err := elf.NewFile(bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	const headers, size, offset = 0x28, 64, 24 // e_shoff; a section's header, and sh_offset in it
	table := slices.Index(f.Sections, f.Section(".gopclntab"))
	data[int(binary.LittleEndian.Uint64(data[headers:]))+table*size+offset]++
	if err := os.WriteFile(program, data, 0); err != nil {
		t.Fatal(err)
	}
	if _, errs := command(t, 0, "-seeds", "1-4", program, "correct"); strings.Count(errs, "ran without interruptions between lines") != 1 {
		t.Error(errs)
	}
}
