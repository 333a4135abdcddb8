package app

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	crand "crypto/rand"
	"crypto/rsa"
	"fmt"
	"hash/maphash"
	"math/rand"
	randv2 "math/rand/v2"
	"sync"
	"time"
)

var (
	started   = time.Now()
	seed      = maphash.MakeSeed()
	ofProgram = readAll()
	lazy      = sync.OnceValue(randv2.Uint64)
)

func salt() uint64 { return lazy() }

// readAll returns a value from each source.
func readAll() []any {
	edKey, _, _ := ed25519.GenerateKey(nil)
	ecKey, _ := ecdsa.GenerateKey(elliptic.P256(), crand.Reader)
	rsaKey, _ := rsa.GenerateKey(crand.Reader, 1024)

	orders := ""
	for range 40 {
		orders += fmt.Sprint(order(map[int]bool{0: true, 1: true, 2: true, 3: true, 4: true, 5: true})[0])
	}
	return []any{edKey, ecKey.X, rsaKey.N, crand.Text(), rand.Int63(), randv2.Uint64(), now().UnixNano(), orders,
		maphash.String(maphash.MakeSeed(), "a")}
}
