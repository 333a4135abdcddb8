package states

import (
	"crypto/aes"
	"crypto/cipher"
	cryptorand "crypto/rand"
	"io"
	"log/slog"
	"math/rand/v2"
	"strings"
	"time"
)

//lockstep:drop functions.dropped states.startSweeper

type functions struct {
	log     *slog.Logger
	level   *slog.LevelVar
	now     func() time.Time
	convert func(string) string
	next    func() int
	dropped func() int
	sweeps  int

	block  cipher.Block
	sealed [aes.BlockSize]byte
	users  map[string]*user
}

type user struct {
	token   string
	lastErr error
}

func startSweeper(s *State) {
	go func() {
		for range time.Tick(time.Millisecond) {
			s.sweeps++
		}
	}()
}

func functionKind(name string) (k kind) {
	k.show = func(s *State) any { return s.limit }
	count := func(s *State, _ *rand.Rand) { s.limit++ }

	switch name {
	case "logger", "log level":
		k.setUp = func(s *State) {
			s.now, s.level = time.Now, new(slog.LevelVar)
			s.log = slog.New(slog.NewTextHandler(io.Discard, &slog.HandlerOptions{Level: s.level})).With("app", "states")
		}
		k.change = func(s *State, r *rand.Rand) {
			s.log.Info("changed", "at", s.now())
			if name == "log level" {
				s.level.Set(slog.LevelError)
			}
		}
		k.show = func(s *State) any { return s.log.Enabled(nil, slog.LevelInfo) }

	case "replaced function":
		k.setUp = func(s *State) { s.convert = strings.ToLower }
		k.change = func(s *State, r *rand.Rand) { s.convert = strings.ToUpper }
		k.show = func(s *State) any { return s.convert("Word") }

	case "closure":
		k.setUp = func(s *State) {
			calls := 0
			s.next = func() int { calls++; return calls }
		}
		k.change = func(s *State, r *rand.Rand) { s.limit = s.next() }

	case "closure over the state":
		k.setUp = func(s *State) { s.next = func() int { return s.limit + 1 } }
		k.change = func(s *State, r *rand.Rand) { s.limit = s.next() }

	case "dropped":
		k.change = func(s *State, r *rand.Rand) {
			s.limit++
			s.dropped = r.Int
		}

	case "goroutine":
		k.setUp, k.change = startSweeper, count

	case "key":
		k.setUp = func(s *State) {
			key := make([]byte, 16)
			cryptorand.Read(key)
			s.block, _ = aes.NewCipher(key)
		}
		k.change = func(s *State, r *rand.Rand) { s.block.Encrypt(s.sealed[:], []byte("sixteen bytes..!")) }
		k.show = func(s *State) any {
			var opened [aes.BlockSize]byte
			s.block.Decrypt(opened[:], s.sealed[:])
			return opened
		}

	case "token":
		k.setUp = func(s *State) { s.users = map[string]*user{"root": {token: cryptorand.Text()}} }
		k.change = count
		k.show = func(s *State) any { return s.users["root"].token }
	}
	return k
}
