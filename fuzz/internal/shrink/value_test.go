package shrink

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

// argumentIs returns the bug of any call of the method whose argument satisfies fails.
func argumentIs(method string, fails func(call sequence.Step) bool) bug {
	return atCall(method, func(call sequence.Step, _ []sequence.Step) bool { return fails(call) })
}

func anyArgument(sequence.Step) bool { return true }

func TestValuesAreShrunk(t *testing.T) {
	runCases(t, []shrinkCase{{
		name:  "an irrelevant integer to zero",
		bug:   argumentIs("put", anyArgument),
		given: "user1 calls app.put (987654321)",
		want:  "user1 calls app.put (0)",
	}, {
		name:  "a large integer to its threshold",
		bug:   argumentIs("put", func(c sequence.Step) bool { return integers(c)[0] >= 1000 }),
		given: "user1 calls app.put (987654321)",
		want:  "user1 calls app.put (1000)",
	}, {
		name:  "a negative integer towards zero",
		bug:   argumentIs("move", func(c sequence.Step) bool { return integers(c)[0] < -40 }),
		given: "user1 calls app.move (-100000)",
		want:  "user1 calls app.move (-41)",
	}, {
		name:  "but not a magic number",
		bug:   argumentIs("put", func(c sequence.Step) bool { return integers(c)[0] == 48879 }),
		given: "user1 calls app.put (48879)",
		want:  "user1 calls app.put (48879)",
	}, {
		name: "equal integers together, whatever their types",
		bug: atCall("get", func(get sequence.Step, before []sequence.Step) bool {
			return slices.ContainsFunc(calls(before, "put"), func(put sequence.Step) bool {
				return integers(put)[0] == integers(get)[0]
			})
		}),
		given: "user1 calls app.put (200)\n user1 calls app.get (200)",
		want:  "user1 calls app.put (0)\n user1 calls app.get (0)",
	}, {
		name:  "a text to a prefix of whole characters",
		bug:   argumentIs("name", func(c sequence.Step) bool { return len(texts(c)[0]) >= 3 }),
		given: `user1 calls app.name ("éèêë")`,
		want:  `user1 calls app.name ("éè")`,
	}, {
		name:  "a list to the element that matters",
		bug:   argumentIs("list", func(c sequence.Step) bool { return slices.Contains(integers(c), 500) }),
		given: `user1 calls app.list (blob "bytes", vec { 7; 8; 500; 9 })`,
		want:  `user1 calls app.list (blob "", vec { 500 })`,
	}, {
		name:  "bools to false, and options to null",
		bug:   argumentIs("set", anyArgument),
		given: "user1 calls app.set (true, opt 9)",
		want:  "user1 calls app.set (false, null)",
	}, {
		name:  "bytes that are not Candid to a prefix of low bytes",
		bug:   argumentIs("open", func(c sequence.Step) bool { return len(c.Arg) >= 3 && c.Arg[1] != 0 }),
		given: "user1 calls app.open hex aabbccddee",
		want:  "user1 calls app.open hex 000100",
	}})
}

func TestPrescribedArgumentIsNotChanged(t *testing.T) {
	const prescribed = `app.given (77, principal "2vxsx-fae")`
	runCases(t, []shrinkCase{{
		name:  "although an equal value elsewhere is",
		bug:   inOrder("put", "given"),
		given: "user1 calls app.put (77)\n user1 calls " + prescribed,
		want:  "user1 calls app.put (0)\n user1 calls " + prescribed,
	}, {
		name:  "although the user that it names is replaced as a caller",
		bug:   inOrder("given"),
		given: "anonymous calls " + prescribed,
		want:  "user1 calls " + prescribed,
	}})
}

// A reader would take "" for the cause of the failure.
func TestTextsOfGoPackagesBecomeLetters(t *testing.T) {
	runCases(t, []shrinkCase{{
		name:  "a different one for each unrelated text",
		bug:   argumentIs("lock", anyArgument),
		given: `user1 calls pkg.lock ("printer", "alice")`,
		want:  `user1 calls pkg.lock ("a", "b")`,
	}, {
		name:  "the same one for texts that must be equal",
		bug:   argumentIs("lock", func(c sequence.Step) bool { return texts(c)[0] == texts(c)[1] }),
		given: `user1 calls pkg.lock ("alice", "alice")`,
		want:  `user1 calls pkg.lock ("a", "a")`,
	}, {
		name:  "in the order that the failure needs",
		bug:   argumentIs("lock", func(c sequence.Step) bool { return texts(c)[0] > texts(c)[1] }),
		given: `user1 calls pkg.lock ("printer", "alice")`,
		want:  `user1 calls pkg.lock ("b", "a")`,
	}, {
		name:  "unless the empty text is the cause",
		bug:   argumentIs("name", func(c sequence.Step) bool { return texts(c)[0] == "" }),
		given: `user1 calls pkg.name ("")`,
		want:  `user1 calls pkg.name ("")`,
	}, {
		name:  "but not those of other canisters",
		bug:   argumentIs("name", anyArgument),
		given: `user1 calls app.name ("printer")`,
		want:  `user1 calls app.name ("")`,
	}})
}

func TestCallsInJSONAreShrunk(t *testing.T) {
	call := func(json string) string { return fmt.Sprintf("user1 calls pkg.name hex %x", json) }
	runCases(t, []shrinkCase{{
		name: "to the members that matter, with simple values",
		bug: argumentIs("name", func(c sequence.Step) bool {
			return bytes.Contains(c.Arg, []byte(`"key":`)) && bytes.Contains(c.Arg, []byte(`"count":`))
		}),
		given: call(`[{"tags":["x","y"],"key":"printer","count":5000,"note":null}]`),
		want:  call(`[{"key":"a","count":0}]`),
	}})
}

func TestCandidatesKeepTheirTypes(t *testing.T) {
	target := newTarget(t)
	given := parse(t, target, `user2 calls pkg.list (blob "bytes", vec { 7; 65535 })
		user3 calls pkg.lock ("éè", "")
		user2 calls pkg.put (65535)
		user1 calls pkg.move (-2147483648)
		owner calls pkg.grant (principal "${owner}")
		user1 calls pkg.set (true, opt 255)`)

	// The bug accepts only some arguments, so that the searches for smaller values go on.
	m := &model{bug: func(steps []sequence.Step) bool {
		text := textOf(target, steps)
		return len(steps) == len(given) && strings.Contains(text, "é") && strings.Contains(text, "5")
	}}
	_, _, err := newShrinker(m, target, failureOf(given), unlimited).minimize()
	check(t, err)

	for _, s := range slices.Concat(m.tried...) {
		header := target.App("pkg").Last.ByName[s.Method].Header
		if _, err := candid.Decode(s.Arg, nil); err != nil || !bytes.HasPrefix(s.Arg, header) {
			t.Fatalf("a candidate calls %s with %x: %v", s.Method, s.Arg, err)
		}
	}
}
