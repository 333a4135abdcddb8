package value

import (
	"slices"
	"time"
)

// integerTags lists the low bits that a compiler adds to an integer: none, and those of Motoko's Nat and Int with
// 32-bit and 64-bit memory, and of its Nat64.
var integerTags = []struct {
	bits  uint
	value int64
}{{0, 0}, {1, 0}, {2, 2}, {4, 4}}

// RoundConstants returns those of a module's constants that a programmer probably wrote as an amount or a duration:
// the multiples of 100 with few other digits, and the multiples of a minute in seconds.
func RoundConstants(constants []int64) (amounts []int64, durations []time.Duration) {
	for _, c := range constants {
		for _, tag := range integerTags {
			n := c >> tag.bits
			if n < 60 || c-n<<tag.bits != tag.value {
				continue
			}
			digits := n
			for digits%10 == 0 {
				digits /= 10
			}
			if n%100 == 0 && digits < 100 {
				amounts = append(amounts, n)
			}
			switch d := time.Duration(n); {
			case d%time.Second == 0 && isRoundDuration(d):
				durations = append(durations, d)
			case n%60 == 0 && n < 1e9 && isRoundDuration(d*time.Second):
				durations = append(durations, d*time.Second)
			}
		}
	}
	slices.Sort(amounts)
	slices.Sort(durations)
	return slices.Compact(amounts), slices.Compact(durations)
}

func isRoundDuration(d time.Duration) bool {
	return d <= 2*time.Minute || d%time.Minute == 0 && d <= 2*time.Hour || d%time.Hour == 0 && d <= 4*Day ||
		d%Day == 0 && d <= 4*366*Day
}
