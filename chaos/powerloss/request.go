package powerloss

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
)

// A traced process sends the Model a command by calling getxattr with an attribute name that is requestPrefix followed
// by JSON. The Model intercepts the call and returns its answer, at most maxAnswerBytes, as the attribute's value.
const (
	requestPrefix  = "powerloss:"
	maxAnswerBytes = 16 << 10
)

// ErrNoModel means that the process is not traced with a Model.
var ErrNoModel = errors.New("the process does not run under a tracer that simulates power loss")

type verb string

const (
	verbTrust verb = "trust"
	verbWatch verb = "watch"
	verbKill  verb = "kill"
	verbDrop  verb = "drop"
	verbTear  verb = "tear"
)

type request struct {
	Verb  verb
	Syncs int
	Seed  uint64
}

type answer struct {
	Loss  Loss
	Error string
}

// Loss counts what a power loss did to the unsynced changes of a directory.
type Loss struct {
	// Lost is the number of changes that were undone entirely, and Torn the number that were undone in part.
	Lost, Torn int
}

// Trust makes all later changes by the calling process durable at once, and exempts it from KillAtSync. It is for a
// driver that corrupts, deletes or restores the files of the program under test.
func Trust() error {
	_, err := ask("/", request{Verb: verbTrust})
	return err
}

// Watch starts to track dir, everything below it, and its entry in its parent. Their current state counts as durable.
// The parent must exist and be writable; dir need not exist. Watched directories must not contain each other.
func Watch(dir string) error {
	_, err := ask(dir, request{Verb: verbWatch})
	return err
}

// KillAtSync arranges to kill the process that makes the n-th fsync or fdatasync call in dir from now on. The kill
// comes before that call takes effect, when the most data is unsynced. A call with n = 0 cancels the request, as do
// Drop and Tear.
func KillAtSync(dir string, n int) error {
	_, err := ask(dir, request{Verb: verbKill, Syncs: n})
	return err
}

// Drop undoes all unsynced changes in dir. No process may have its files open. What is left is durable.
func Drop(dir string) (Loss, error) { return ask(dir, request{Verb: verbDrop}) }

// Tear is like Drop, but seed chooses for each change whether it is kept, lost, or kept in part.
func Tear(dir string, seed uint64) (Loss, error) {
	return ask(dir, request{Verb: verbTear, Seed: seed})
}

func ask(dir string, r request) (Loss, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return Loss{}, err
	}
	text, _ := json.Marshal(r) // it holds only numbers and a string
	reply := make([]byte, maxAnswerBytes)
	n, err := getxattr(dir, requestPrefix+string(text), reply)
	var a answer
	if err != nil || json.Unmarshal(reply[:n], &a) != nil {
		return Loss{}, ErrNoModel
	}
	if a.Error != "" {
		return a.Loss, fmt.Errorf("simulate power loss in %s: %s", dir, a.Error)
	}
	return a.Loss, nil
}

// Sync describes a call of fsync or fdatasync in a watched directory.
type Sync struct {
	// Path is the file or directory, relative to the parent of the watched directory.
	Path string
	// Stack lists the calling Go functions, innermost first.
	Stack []string
}

// String returns the path and the functions without their import paths, such as "n1/raft.db wal.(*Log).persist …".
func (s Sync) String() string {
	text := s.Path
	for _, name := range s.Stack {
		name, _, _ = strings.Cut(name, "[") // type arguments
		text += " " + filepath.Base(name)
	}
	return text
}
