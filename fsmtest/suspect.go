package fsmtest

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
)

var address = regexp.MustCompile(`0x[0-9a-f]{6,}`)

// likelyCause looks at the two values of a difference between identically treated machines, and returns a sentence with
// a likely cause, such as the clock or map order. It returns "" if it has no guess.
func likelyCause(d image.Difference) string {
	if d.Before == nil || d.After == nil {
		return ""
	}
	a, b := d.Before, d.After
	switch {
	case address.MatchString(a.Text) && address.ReplaceAllString(a.Text, "") == address.ReplaceAllString(b.Text, ""):
		return "An address in memory is part of it. Print what a pointer leads to, not the pointer."
	case isNow(a.Text) && isNow(b.Text):
		return "It looks like the local clock. Put the time into the command, where all replicas see the same."
	case permuted(a, b):
		return "The same elements have another order. The order of a map differs each time: sort its keys first."
	case nearlyEqual(a.Text, b.Text):
		return "The sums differ by a rounding error. Floating-point numbers that are added in the order of a map give another sum each time: sort its keys first."
	}
	return ""
}

// isNow reports whether a value looks like today's time, as text or as a Unix timestamp.
func isNow(text string) bool {
	now := time.Now()
	if at, err := time.Parse(time.RFC3339Nano, strings.Trim(text, `"`)); err == nil {
		return at.Sub(now).Abs() < 400*24*time.Hour
	}
	n, err := strconv.ParseInt(text, 10, 64)
	return err == nil && slices.ContainsFunc([]int64{now.Unix(), now.UnixMilli(), now.UnixMicro(), now.UnixNano()}, func(today int64) bool {
		return n > today-today/50 && n < today+today/50
	})
}

func permuted(a, b *image.Image) bool {
	x, y := elements(a), elements(b)
	slices.Sort(x)
	slices.Sort(y)
	return len(x) > 1 && slices.Equal(x, y)
}

func elements(m *image.Image) []string {
	if m.Form != image.List {
		return strings.FieldsFunc(m.Text, func(r rune) bool { return strings.ContainsRune(" ,;:{}[]\"\n", r) })
	}
	var out []string
	for _, p := range m.Parts {
		out = append(out, p.String())
	}
	return out
}

func nearlyEqual(a, b string) bool {
	x, errX := strconv.ParseFloat(a, 64)
	y, errY := strconv.ParseFloat(b, 64)
	return errX == nil && errY == nil && x != y && math.Abs(x-y) < 1e-9*math.Max(math.Abs(x), math.Abs(y)) && strings.ContainsAny(a+b, ".e")
}
