package ctl

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/goterms"
)

func TestListHasPrincipalsUnlessAllAreGoPackages(t *testing.T) {
	all := []listedCanister{{"shop", "aaaaa-aa", "running", "0a", 0}, {"rust", "bbbbb-bb", "running", "0b", 0}}
	for programs, want := range map[int]string{1: "NAME STATE", 2: "NAME PRINCIPAL STATE"} {
		var got strings.Builder
		if err := printList(&got, all[:programs], true, goterms.Terms{"shop": {}}); err != nil {
			t.Fatal(err)
		}

		text := strings.Join(strings.Fields(got.String()), " ")
		if !strings.HasPrefix(text, want) || strings.Contains(text, "aaaaa-aa") != (programs == 2) {
			t.Errorf("%d programs:\n%s", programs, &got)
		}
	}
}
