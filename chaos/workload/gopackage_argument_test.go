package workload

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
)

func TestGeneratedCallsUseTheSource(t *testing.T) {
	section := hints.Section{Places: []hints.Place{
		{Method: "add", Path: []string{"0", hints.Element, "kind"},
			Declared: hints.Constants{Integers: []int64{1001, 1002}}},
		{Method: "add", Path: []string{"0", hints.Element, "key"}, Length: 5},
		{Method: "add", Path: []string{"0", hints.Element, "level"},
			Declared: hints.Constants{Integers: []int64{70, 71}}, Closed: true},
	}}
	sections := goMarker + fmt.Sprintf(`(@custom "icp:private %s" %q) (@custom "icp:private %s" %q)`,
		hints.Metadata, section.Encode(), hints.ConstantsMetadata, `{"strings":["root"]}`)
	modules := moduleWith(t, sections, "opt record { kind : int64; level : int8; parent : text; key : vec bool }", "add")

	const calls = 400
	next, counts := generatedArgs(t, modules, nil, 1), map[string]int{}
	for range calls {
		_, args := next()
		for _, part := range []string{"record", "kind = 1001", "kind = 1002", `"root"`, `"key0"`} {
			counts[part] += strings.Count(args, part)
		}
		isConstant := strings.Contains(args, "level = 70") || strings.Contains(args, "level = 71")
		if strings.Contains(args, "level") && !isConstant {
			t.Fatalf("the level is no constant: %s", args)
		}
		if n := strings.Count(args, "true") + strings.Count(args, "false"); n != 0 && n != 5 {
			t.Fatalf("the array has %d elements: %s", n, args)
		}
	}

	for part, percent := range map[string]int{"record": 85, "kind = 1001": 30, "kind = 1002": 30, `"root"`: 15, `"key0"`: 8} {
		if counts[part] < calls*percent/100 {
			t.Errorf("%d of %d calls have %s, want at least %d%%", counts[part], calls, part, percent)
		}
	}
}
