package remix

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"time"
	"unicode"

	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
)

// neighbor returns a random scalar for the place p that differs little from x. A value near a valid one is often valid
// too.
func (s *search) neighbor(p *place, x scalar) scalar {
	switch p.Kind {
	case wire.Bool:
		return scalar{n: 1 - x.n}
	case wire.Integer:
		return scalar{n: s.nearInteger(x.n)}
	case wire.Float:
		return scalar{n: s.nearFloat(x.n, p.Size)}
	case wire.Duration:
		return scalar{n: pick(s.random, x.n*2, x.n/2, int64(s.duration()))}
	case wire.Time:
		if x.n == 0 {
			return scalar{n: s.now - s.now%1e9 + int64(s.duration())}
		}
		d := pick(s.random, s.duration(), 1) // shifted rounds 1 up to the least step that keeps the time round
		return scalar{n: x.n + pick[int64](s.random, 1, -1)*(shifted(x.n, d)-x.n)}
	case wire.Bytes:
		return scalar{s: s.nearBytes(x.s)}
	}
	return scalar{s: s.nearText(x.s)}
}

// duration returns a random duration: mostly one near a duration from the tests or the source, and otherwise one
// between a second and some weeks.
func (s *search) duration() time.Duration {
	if len(s.durations) > 0 && s.percent(75) {
		d := pick(s.random, s.durations...)
		return pick(s.random, d, d, d/2, d+time.Second, 2*d)
	}
	return time.Second << s.IntN(22)
}

func (r random) nearInteger(n int64) int64 {
	return pick(r, n-1, n+1, n-1, n+1, n-2, n+2, n*2, n/2, r.Int64N(4), r.Int64N(10))
}

// nearFloat is like nearInteger for the bits of a float that has size bytes.
func (r random) nearFloat(bits int64, size int) int64 {
	near := func(f float64) float64 { return pick(r, f*2, f/2, f+1, f-1) }
	if size == 4 {
		return int64(math.Float32bits(float32(near(float64(math.Float32frombits(uint32(bits)))))))
	}
	return int64(math.Float64bits(near(math.Float64frombits(uint64(bits)))))
}

var digits = regexp.MustCompile(`[0-9]{1,9}`)

// nearNumberIn changes one number in a text, mostly the last, as from "bay-07" to "bay-08". ok is false if the text has
// no number.
func (r random) nearNumberIn(text string) (_ string, ok bool) {
	runs := digits.FindAllStringIndex(text, -1)
	if runs == nil {
		return text, false
	}

	run := pick(r, pick(r, runs...), runs[len(runs)-1])
	old, width := text[run[0]:run[1]], 0
	if old[0] == '0' {
		width = len(old)
	}
	n, _ := strconv.ParseInt(old, 10, 64) // it has few digits
	return fmt.Sprintf("%s%0*d%s", text[:run[0]], width, max(0, r.nearInteger(n)), text[run[1]:]), true
}

// nearText mostly changes a number in text. Otherwise it appends, cuts, repeats or replaces characters.
func (r random) nearText(text string) string {
	if near, ok := r.nearNumberIn(text); ok && r.percent(80) {
		return near
	}

	runes, letter := []rune(text), pick(r, 'a', 'b', 'c')
	if len(runes) == 0 {
		return string(letter)
	}
	i := pick(r, 0, len(runes)-1, r.IntN(len(runes)))
	if unicode.IsUpper(runes[i]) {
		letter = unicode.ToUpper(letter)
	}

	switch r.IntN(10) {
	case 0:
		return text + string(letter)
	case 1:
		return pick(r, string(runes[:i]), string(runes[i:]))
	case 2:
		return pick(r, text+string(runes[i:]), string(runes[:i])+text)
	case 3:
		runes[i] = unicode.SimpleFold(runes[i])
	default:
		runes[i] = letter
	}
	return string(runes)
}

// nearBytes changes a decimal number in old, or else one byte. It avoids other changes of length, since the bytes may
// be an array, or contain their own length.
func (r random) nearBytes(old string) string {
	if near, ok := r.nearNumberIn(old); ok && r.percent(50) {
		return near
	}
	if old == "" {
		return r.nearText(old)
	}

	bytes, i := []byte(old), r.IntN(len(old))
	bytes[i] = byte(r.nearInteger(int64(bytes[i])))
	return string(bytes)
}
