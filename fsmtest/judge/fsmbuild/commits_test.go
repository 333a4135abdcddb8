package fsmbuild

import (
	"go/types"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fuzz/native"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/sourcetest"
)

// committing has « and » around a call with a probe, @ for a probe as a statement, and # for a deferred one.
const committing = `package p
import (lockstep_probe "probe"; "example.com/hold")
var _ = lockstep_probe.Commit
type own struct{}
func (own) Commit() error { return nil }
func f(s hold.Store, i interface{ Commit() error }, c chan int) (error, error) {
	defer s.Txn.Commit()#
	@go s.Txn.Commit()
	if s.Txn.Set() != nil {} else if err := «s.Txn.Commit()»; err != nil { own{}.Commit() }
	@«s.Upsert(s.Sequence.Next())»
	@select { case c <- hold.Must(s.Sequence.Next()): @s.Txn.CommitWith() }
	@outer: for hold.Must(s.Sequence.Next()) > 0 { continue outer }
	return «s.Txn.Commit()», «i.Commit()»
}`

func TestCommitProbesCompile(t *testing.T) {
	libraries := map[string]string{
		"probe": "package probe; func Commit() (_ struct{}) { return }; func Then(struct{}, error) (_ error) { return }",
		"github.com/dgraph-io/badger/v4": `package badger; type Sequence interface{ Next() (int, error) }
			type Txn interface{ Commit() error; CommitWith(); Set() error }`,
		"example.com/hold": `package hold; import "github.com/dgraph-io/badger/v4"
			type Store struct{ badger.Txn; badger.Sequence }
			func (Store) Upsert(int, error) error { return nil }
			func Must(int, error) int { return 0 }`,
	}
	text := strings.NewReplacer("«", "", "»", "", "@", "", "#", "").Replace(committing)
	code := sourcetest.Load(t, "p", text, libraries)
	probes := commitProbes(code, code.Files[0], func(p *types.Package) bool { return p.Path() == "p" })
	probed := string(native.Insert(code.Fset.File(code.Files[0].Pos()), []byte(text), probes))

	const commit = "lockstep_probe.Commit()"
	marks := strings.NewReplacer("«", "lockstep_probe.Then("+commit+", ", "»", ")", "@", commit+"; ",
		"#", "; defer "+commit)
	check(t, probed, marks.Replace(committing))
	sourcetest.Load(t, "p", probed, libraries)
}
