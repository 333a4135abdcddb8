package clientjson

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// An unmarshaler's source suggests only one or two texts of a format, such as a date or an amount. The other values of
// that format differ from them in their numbers.

var (
	digitRun = regexp.MustCompile(`[0-9]+`)
	// longDigitRun marks an ID, whose digits have no meaning.
	longDigitRun = regexp.MustCompile(`[0-9]{5}`)
)

// withOtherNumbers returns text, or as often as the style says, a text of the same format with other numbers.
func (w *Writer) withOtherNumbers(text string) string {
	hasNumbers := digitRun.MatchString(text) && !longDigitRun.MatchString(text)
	if !hasNumbers || !w.percent(w.style.freshPercent/2) {
		return text
	}

	text = digitRun.ReplaceAllStringFunc(text, func(digits string) string {
		if w.percent(40) {
			return digits
		}
		return w.otherNumber(digits)
	})

	if digitRun.FindStringIndex(text)[0] == 0 && w.percent(15) {
		text = "-" + text
	}
	return w.altered(text)
}

// otherNumber returns a replacement for up to four digits. Several digits keep their width, which a format may require.
func (w *Writer) otherNumber(digits string) string {
	switch len(digits) {
	case 1:
		return strings.TrimPrefix(w.integer(candid.Int64), "-")
	case 2: // a month, a day or a hundredth
		return fmt.Sprintf("%02d", w.random.IntN(pick(w, []int{13, 32, 100})))
	}

	n, _ := strconv.Atoi(digits)
	return fmt.Sprintf("%0*d", len(digits), max(n+w.random.IntN(11)-5, 0))
}
