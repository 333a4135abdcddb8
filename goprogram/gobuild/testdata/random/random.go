// Package random has values that New makes from the time or from randomness, beside some that only stand near them.
package random

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"io"
	"log/slog"
	mathrand "math/rand"
	"os"
	"sync"
	"time"
)

var (
	epoch time.Time
	limit = 10
)

type user struct{ token string }

type T struct {
	key     []byte
	aead    cipher.AEAD
	users   map[string]*user
	started time.Time
	uptime  func() time.Duration
	salt    [8]byte
	nested  struct{ id string }
	option  []byte
	once    string
	clocked time.Time

	log   *slog.Logger
	now   func() time.Time
	stamp func() string
	dice  *mathrand.Rand
	later time.Time
}

func New() *T {
	start := time.Now()
	epoch = start
	t := &T{key: make([]byte, 32), started: start, log: slog.New(slog.NewTextHandler(os.Stderr, nil)), now: time.Now}
	rand.Read(t.key)
	block, _ := aes.NewCipher(t.key)
	t.aead, _ = cipher.NewGCM(block)
	t.users = map[string]*user{"root": newUser()}
	t.uptime = func() time.Duration { return time.Since(start) }
	fill(t.salt[:])
	t.nested.id = rand.Text()

	for _, apply := range []func(*T){func(t *T) { t.option = []byte(rand.Text()) }} {
		apply(t)
	}
	new(sync.Once).Do(func() { t.once = rand.Text() })
	t.clocked = t.now()

	t.stamp = func() string { t.later = time.Now(); return t.started.String() }
	t.dice = mathrand.New(mathrand.NewSource(int64(limit)))
	t.log.Info("started", "took", time.Since(start))
	return t
}

func newUser() *user { return &user{rand.Text()} }

func fill(buffer []byte) { io.ReadFull(rand.Reader, buffer) }

func (t *T) Touch() { t.later = time.Now() }
