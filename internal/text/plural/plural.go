package plural

import (
	"fmt"
	"strings"
)

// Of formats n followed by noun, which is made plural unless n is 1.
func Of[N int | uint64](n N, noun string) string { return Irregular(n, noun, Form(noun)) }

// Form returns the plural of a regular noun, such as "keys" or "entries".
func Form(noun string) string {
	if stem, ok := strings.CutSuffix(noun, "y"); ok && strings.TrimRight(stem, "aeiou") == stem {
		return stem + "ies"
	}
	return noun + "s"
}

// Irregular is like Of, for a noun or phrase whose plural is many.
func Irregular[N int | uint64](n N, one, many string) string {
	return fmt.Sprintf("%d %s", n, Word(n, one, many))
}

// Word returns one if n is 1, and otherwise many.
func Word[N int | uint64](n N, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}
