package plural

import "fmt"

// Of formats n followed by noun, which gains an "s" unless n is 1.
func Of[N int | uint64](n N, noun string) string { return Irregular(n, noun, noun+"s") }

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
