package warned

import (
	"log"
	"net"
	"net/http"
	"os"
	"time"
)

type T struct {
	n int
	m map[string]int
}

func New() *T { return &T{} }

func (t *T) Outside() {
	_, _ = os.ReadFile("a")         // want os.ReadFile: a replica has no files
	_, _ = net.Dial("", "")         // want net.Dial: a replica has no network
	_, _ = http.Get("")             // want no network
	_, _ = new(http.Client).Do(nil) // want no network
	_ = os.Getenv("A")              // want no environment
	_ = time.NewTicker(1)           // want nothing runs between messages
	time.Sleep(1)                   // want does not wait
	_, _ = time.LoadLocation("")    // want time/tzdata
	log.Fatal()                     // want the message traps
	os.Exit(1)                      // want os.Exit: the message traps
}

func (t *T) Harmless() bool {
	t.n++
	log.Print(http.Header{}.Get(""), net.ParseIP(""), os.ErrNotExist)
	return time.Now().After(time.Time{})
}

//lockstep:query
func (t *T) Get() int {
	local := t.n
	local++
	t.n++            // want Get changes the state
	delete(t.m, "a") // want Get changes the state
	return local
}

func InvariantStray(*T) error { return nil } // want InvariantStray is not checked
