package trace

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
)

// listOf returns a line for each word, a second apart. A word is a caller's letter and a call, then "=" and a result.
func listOf(words string) (l List) {
	for i, word := range strings.Fields(words) {
		call, result, _ := strings.Cut(word[1:], "=")
		l.Lines = append(l.Lines, Line{At: time.Duration(i) * time.Second, Who: word[:1], Call: call, Result: result,
			IsKey: call == "OUTAGE", IsMinor: strings.HasPrefix(call, "Get")})
	}
	return l
}

var decoration = regexp.MustCompile(`(?m)^ *\d+\.000s  |  | → |, until \S+\]| times`)

// short returns a paragraph in the notation of listOf.
func short(paragraph []string) string {
	return decoration.ReplaceAllString(strings.Join(paragraph[1:len(paragraph)-1], "\n"), "")
}

func TestBrief(t *testing.T) {
	const polls = "aGet=1 aGet=1 aGet=1 bPut aGet=1 aGet=1 aGet=1 aEnd"
	for name, tc := range map[string]struct {
		words, want string
		most        int
		byCaller    bool
	}{
		"twice is no poll":          {words: "aPut aPut aEnd", most: 9, want: "aPut|aPut|aEnd"},
		"the failure stays":         {words: "aPut aPut aPut aPut", most: 9, want: "aPut[3|aPut"},
		"a result changes":          {words: "aGet=1 aGet=1 aGet=2 aGet=1 aEnd", most: 9, want: "aGet1|aGet1|aGet2|aGet1|aEnd"},
		"two pollers":               {words: "aGet bGet aGet bGet bGet aGet aEnd", most: 9, want: "aGet[3|bGet[3|aEnd"},
		"the log's order":           {words: polls, most: 9, want: "aGet1[3|bPut|aGet1[3|aEnd"},
		"unless it is long":         {words: polls, most: 5, want: "aGet1[6|bPut|aEnd"},
		"the callers' view":         {words: polls, most: 9, byCaller: true, want: "aGet1[6|bPut|aEnd"},
		"faults do not fold":        {words: "aOUTAGE aOUTAGE aOUTAGE aEnd", most: 9, want: "aOUTAGE|aOUTAGE|aOUTAGE|aEnd"},
		"similar queries":           {words: "aGet(x)=1 aGet(y)=2 aGet(z)=3 aEnd", most: 4, want: "aGet(x)1[and 2 similar|aEnd"},
		"updates are never similar": {words: "aPut(x)=1 aPut(y)=2 aPut(z)=3 aEnd", most: 4, want: "… 3 left out|aEnd"},
		"the end":                   {words: "aA aB aC aD aE", most: 5, want: "… 3 left out|aD|aE"},
		"what is near faults":       {words: "aA aB aC aOUTAGE aD aE aF aG aH", most: 9, want: "… 2 left out|aC|aOUTAGE|aD|… 2 left out|aG|aH"},
	} {
		l := listOf(tc.words)
		l.ByCaller = tc.byCaller
		if got := strings.ReplaceAll(short(l.Brief(tc.most)), "\n", "|"); got != tc.want {
			t.Errorf("%s: got %s, want %s", name, got, tc.want)
		}
	}
}

func TestFoldedLineHasBothTimes(t *testing.T) {
	const want = "  1.000s  a  Get → 1  [3 times, until 3.000s]"
	if got := listOf("aPut aGet=1 aGet=1 aGet=1 aEnd").Brief(9)[2]; got != want {
		t.Errorf("got %q", got)
	}
}

var counted = regexp.MustCompile(`^… (\d+) left out$|\[(\d+) times|\[and (\d+) similar`)

func TestBriefFitsAndAccountsForEveryLine(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		var words []string
		for range 1 + random.IntN(200) {
			call := []string{"Get", "Get", "Put", "OUTAGE"}[random.IntN(4)]
			words = append(words, fmt.Sprintf("%c%s=%d", 'a'+random.IntN(3), call, random.IntN(1+random.IntN(3))))
		}
		l, most := listOf(strings.Join(words, " ")), 4+random.IntN(50)
		l.Dropped, l.ByCaller = random.IntN(2), random.IntN(2) == 0

		text, total := l.Brief(most), 0
		for _, line := range text[1 : len(text)-1] {
			n := 1
			if m := counted.FindStringSubmatch(line); m != nil {
				n, _ = strconv.Atoi(m[1] + m[2] + m[3])
				n += min(1, len(m[3]))
			}
			total += n
		}
		if len(text) > most || total != len(words)+l.Dropped {
			t.Fatalf("%d lines stand for %d of %d, with a limit of %d:\n%s", len(text), total, len(words)+l.Dropped, most,
				strings.Join(text, "\n"))
		}
	}
}

func TestOnlyBriefCutsALine(t *testing.T) {
	l := List{Lines: []Line{{Call: strings.Repeat("é\n", maxWidth)}}}
	if line := l.Brief(9)[1]; strings.Contains(line, "\n") || !strings.HasSuffix(line, "…") {
		t.Errorf("got %q", line)
	}
	if line := l.Whole()[1]; !strings.HasSuffix(line, l.Lines[0].Call) {
		t.Errorf("got %q", line)
	}
}

func TestCut(t *testing.T) {
	if got := strings.Join(Cut(strings.Fields("a b c d e f g"), 4), "|"); got != "a|b|… 4 left out|g" {
		t.Errorf("got %s", got)
	}
}

func TestTailIsBounded(t *testing.T) {
	for size, want := range map[int]int{1: maxItems, maxBytes / 1024: 1024, maxBytes: minItems} {
		var tail Tail[int]
		for i := range 2 * maxItems {
			tail.Add(i, 0)
			tail.Grow(size)
		}
		tail.Add(2*maxItems, size)
		if len(tail.Items) != want || tail.Items[0] != tail.Dropped {
			t.Errorf("of size %d: %d items from %d on, and %d dropped", size, len(tail.Items), tail.Items[0], tail.Dropped)
		}
	}
}
