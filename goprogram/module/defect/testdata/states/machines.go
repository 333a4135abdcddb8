package states

import (
	"bufio"
	"container/ring"
	"context"
	"crypto/sha256"
	"fmt"
	"hash"
	"log"
	"math"
	"math/big"
	oldrand "math/rand"
	"math/rand/v2"
	"net/url"
	"regexp"
	"strings"
	"text/template"
	"time"
	"unique"
)

// machines are values of the standard library whose methods change more than meets the eye.
type machines struct {
	builder  strings.Builder
	writer   *bufio.Writer
	replacer *strings.Replacer
	digest   hash.Hash
	dice     *oldrand.Rand
	wheel    *ring.Ring
	precise  *big.Float
	links    []url.URL
	handles  []unique.Handle[string]
	byFloat  map[float64]int
	printer  *log.Logger
	letter   *template.Template
	ctx      context.Context
	cancel   func()
}

func machineKind(name string) (k kind) {
	switch name {
	case "builder":
		k.change = func(s *State, r *rand.Rand) { s.builder.WriteString(word(r)) }
		k.show = func(s *State) any { return s.builder.String() }

	case "writer":
		k.setUp = func(s *State) { s.writer = bufio.NewWriterSize(&s.buffer, 16) }
		k.change = func(s *State, r *rand.Rand) { s.writer.WriteString(word(r)) }
		k.show = func(s *State) any { return []any{s.buffer.String(), s.writer.Buffered()} }

	case "replacer":
		k.setUp = func(s *State) { s.replacer = strings.NewReplacer("w", "W") }
		k.change = func(s *State, r *rand.Rand) { s.buffer.WriteString(s.replacer.Replace(word(r))) }
		k.show = func(s *State) any { return s.buffer.String() }

	case "digest":
		k.setUp = func(s *State) { s.digest = sha256.New() }
		k.change = func(s *State, r *rand.Rand) { s.digest.Write([]byte(word(r))) }
		k.show = func(s *State) any { return s.digest.Sum(nil) }

	case "dice":
		k.setUp = func(s *State) { s.dice = oldrand.New(oldrand.NewSource(1)) }
		k.change = func(s *State, r *rand.Rand) { s.limit = s.dice.Int() }
		k.show = func(s *State) any { return s.limit }

	case "wheel":
		k.setUp = func(s *State) { s.wheel = ring.New(7) }
		k.change = func(s *State, r *rand.Rand) {
			s.wheel.Value = word(r)
			s.wheel = s.wheel.Next()
		}
		k.show = func(s *State) any { return s.wheel.Value }

	case "big.Float":
		k.setUp = func(s *State) { s.precise = big.NewFloat(1).SetPrec(200).SetMode(big.ToZero) }
		k.change = func(s *State, r *rand.Rand) { s.precise.Quo(s.precise, big.NewFloat(3)) }
		k.show = func(s *State) any { return s.precise.Text('g', 60) }

	case "built URL": // not every URL survives String and Parse
		k.change = func(s *State, r *rand.Rand) {
			s.links = append(s.links, url.URL{Scheme: "HTTP", Host: "example.com", Path: word(r)})
		}
		k.show = func(s *State) any { return fmt.Sprintf("%#v", s.links) }

	case "longest match":
		k.change = func(s *State, r *rand.Rand) {
			s.limit += len(fmt.Sprint(s.pattern))
			s.pattern = regexp.MustCompilePOSIX("a|ab")
		}
		k.show = func(s *State) any { return s.pattern != nil && s.pattern.FindString("ab") == "ab" }

	case "handles":
		k.change = func(s *State, r *rand.Rand) { s.handles = append(s.handles, unique.Make(word(r))) }
		k.show = func(s *State) any { return len(s.handles) > 0 && s.handles[0] == unique.Make(s.handles[0].Value()) }

	case "NaN keys":
		k.setUp = func(s *State) { s.byFloat = map[float64]int{} }
		k.change = func(s *State, r *rand.Rand) { s.byFloat[math.NaN()] = r.Int() }
		k.show = func(s *State) any { return len(s.byFloat) }

	case "log prefix":
		k.setUp = func(s *State) { s.printer = log.New(&s.buffer, "", 0) }
		k.change = func(s *State, r *rand.Rand) {
			s.printer.Print("changed")
			s.printer.SetPrefix(word(r))
		}
		k.show = func(s *State) any { return s.buffer.String() }

	case "edited text/template":
		k.setUp = func(s *State) { s.letter = template.Must(template.New("letter").Parse("default")) }
		k.change = func(s *State, r *rand.Rand) { template.Must(s.letter.Parse(word(r))) }
		k.show = func(s *State) any { return s.letter.Root.String() }

	case "reset ticker":
		k.setUp = func(s *State) { s.tick = time.NewTicker(time.Hour) }
		k.change = func(s *State, r *rand.Rand) { s.tick.Reset(time.Minute) }
		k.show = func(s *State) any { return "" }

	case "cancelled context":
		k.setUp = func(s *State) { s.ctx, s.cancel = context.WithCancel(context.Background()) }
		k.change = func(s *State, r *rand.Rand) { s.cancel() }
		k.show = func(s *State) any { return s.ctx.Err() }
	}
	return k
}
