package gobuild

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

// A large server has thousands of variables in its own packages and in libraries.
func TestManyVariablesFitIntoAModule(t *testing.T) {
	longtest.Require(t, "links a module")
	variables := func(n int) string {
		var names []string
		for i := range n {
			names = append(names, fmt.Sprint("knob", i))
		}
		return fmt.Sprintf("var %s int\nfunc Turn() { %s++ }\n", strings.Join(names, ", "), strings.Join(names, "++; "))
	}

	// The program's settings have an entry for each method that is used as a value.
	var values strings.Builder
	for i := range 2 * maxInitStatements {
		fmt.Fprintf(&values, "func (*T) m%d() {}\nvar _ = (*T).m%[1]d\n", i)
	}

	built, err := Build(t.Context(), testfiles.Write(t, map[string]string{
		"go.mod": "module app\ngo 1.24\nrequire example.com/knobs v0.0.0\n",
		"a.go": "package a\nimport \"example.com/knobs\"\ntype T struct{}\nfunc New() *T { return new(T) }\n" +
			"func (*T) Set() { knobs.Turn() }\n" + variables(8000) + values.String(),
		"vendor/modules.txt":                "# example.com/knobs v0.0.0\n## explicit; go 1.24\nexample.com/knobs\n",
		"vendor/example.com/knobs/knobs.go": "package knobs\n" + variables(4000),
	}), Options{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := workload.ParseModule("a", built.Wasm); err != nil {
		t.Error(err)
	}
}

func TestSplitInitKeepsEveryEntry(t *testing.T) {
	numbers := map[string][]int{}
	for i := range 2 * maxInitStatements {
		numbers[fmt.Sprintf("%03d", i)] = []int{i}
	}

	want := "\tv = map[string][]int{}\n"
	for i := range len(numbers) {
		if (i+1)%maxInitStatements == 0 {
			want += "}\n\nfunc init() {\n"
		}
		want += fmt.Sprintf("\tv[\"%03d\"] = []int{%[1]d}\n", i)
	}
	if got := splitInit(assignment("v", numbers)); got != want {
		t.Errorf("got\n%s", got)
	}
}
