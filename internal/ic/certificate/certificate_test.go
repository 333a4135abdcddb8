package certificate

import (
	"bytes"
	"fmt"
	"testing"
)

// The interface specification has this tree and its root hash as an example.
func TestRootHash(t *testing.T) {
	label := func(l string, t *Tree) *Tree { return newLabeled([]byte(l), t) }
	a := newFork(newFork(label("x", Text("hello")), Map(nil)), label("y", Text("world")))
	tree := newFork(newFork(label("a", a), label("b", Text("good"))),
		Map(Children{"d": Text("morning"), "c": Map(nil)}))
	got := fmt.Sprintf("%x", tree.Hash())
	if got != "eb5c5b2195e62d996b84c9bcc8259d19a83786a2f59e0878cec84c811f669aa0" {
		t.Errorf("root hash is %s", got)
	}
}

func TestOneSignatureCertifiesEveryPart(t *testing.T) {
	values := Children{}
	for _, size := range []int{0, 23, 24, 255, 256, 65535, 65536} {
		values[fmt.Sprint("label ", size, ".")] = Leaf(make([]byte, size))
	}
	tree := Map(Children{"values": Map(values), "time": Nat(300)})
	signature := Sign(tree)
	for label, want := range values {
		certificate := signature.Certify(tree.Reveal([]string{"time"}, []string{"values", label}))
		got, err := Verify(certificate)
		if err != nil {
			t.Fatal(err)
		}
		value, found := got.Lookup("values", label)
		if time, _ := got.Lookup("time"); !found || !bytes.Equal(value, want.data) || string(time) != "\xac\x02" {
			t.Errorf("%s: found %v, %d bytes, time %x", label, found, len(value), time)
		}
		if n := bytes.Count(certificate, []byte("label ")); n != 1 {
			t.Errorf("%s: the certificate shows %d labels", label, n)
		}
	}
	if _, err := Verify(signature.Certify(Map(Children{"time": Nat(301)}))); err == nil {
		t.Error("the signature holds for another tree")
	}
}
