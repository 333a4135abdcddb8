package sequence

import (
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// A reference says that a value in a call's argument, such as an ID, came from the reply of an earlier step. A replay
// can then use the value that this reply has now. It is written as: with VALUE from LABEL at PATH.

// maxReferences limits the references of a step. An argument of value.MaxMessageBytes cannot have more.
const maxReferences = value.MaxMessageBytes / 2

// Relabeled returns the references with new labels. labels maps each old label to its new one. A reference to a step
// that has no new label is left out.
func Relabeled(references []value.Reference, labels map[int]int) (kept []value.Reference) {
	for _, r := range references {
		if r.Of = labels[r.Of]; r.Of != 0 {
			kept = append(kept, r)
		}
	}
	return kept
}

// IsReferred reports whether one of the steps takes a value from the reply of the step with the label.
func IsReferred(steps []Step, label int) bool {
	return slices.ContainsFunc(steps, func(s Step) bool {
		return slices.ContainsFunc(s.References, func(r value.Reference) bool { return r.Of == label })
	})
}

var plainField = regexp.MustCompile(`^[A-Za-z_]\w*$`)

// referenceText formats r. methods, which may be nil, supplies the names of fields.
func referenceText(r value.Reference, methods *methodSet) string {
	var names map[uint32]string
	if methods != nil && methods.description != nil {
		names = methods.description.Names()
	}

	var path []string
	for i, id := range r.Path {
		switch name := names[id]; {
		case i == 0 && r.Path.IsInJSON():
			path = append(path, value.InJSONName)
		case plainField.MatchString(name):
			path = append(path, name)
		default:
			path = append(path, strconv.FormatUint(uint64(id), 10))
		}
	}

	text := r.Value.Text
	if !r.Value.IsInteger {
		text = strconv.QuoteToASCII(text)
	}
	return fmt.Sprintf("with %s from %d at %s", text, r.Of, strings.Join(path, "."))
}

var errReference = errors.New(`want "with VALUE from LABEL at PATH", such as: with "job-1" from 3 at 0.Ok.id`)

// reference reads the words after "with".
func (p *parser) reference(s *Step) (err error) {
	var r value.Reference
	if len(s.References) == maxReferences {
		return fmt.Errorf("the step has more than %d references", maxReferences)
	}
	if r.Value, err = p.scalar(); err != nil {
		return err
	}

	if p.keyword() != "from" {
		return errReference
	}
	if r.Of, err = p.number("label", 1, maxLabel); err != nil {
		return err
	}
	if !p.labels[r.Of] {
		return fmt.Errorf("no earlier step has the label %d", r.Of)
	}

	if p.keyword() != "at" {
		return errReference
	}
	for name := range strings.SplitSeq(p.word(), ".") {
		id, err := strconv.ParseUint(name, 10, 32)
		if plainField.MatchString(name) {
			id = uint64(candid.Hash(name))
		} else if err != nil {
			return fmt.Errorf("invalid part %q of a path: want a number or the name of a field", display.Shortened(name))
		}
		r.Path = append(r.Path, uint32(id))
	}
	s.References = append(s.References, r)
	return nil
}

// maxDigits limits an integer in a reference.
const maxDigits = 100

// scalar reads a quoted text or an integer.
func (p *parser) scalar() (value.Scalar, error) {
	if quoted, err := strconv.QuotedPrefix(p.rest); err == nil && quoted[0] == '"' {
		p.rest = strings.TrimLeft(p.rest[len(quoted):], " \t")
		text, err := strconv.Unquote(quoted)
		return value.Scalar{Text: text}, err
	}

	if word := p.word(); len(word) <= maxDigits {
		if n, ok := new(big.Int).SetString(word, 10); ok {
			return value.Scalar{Text: n.String(), IsInteger: true}, nil
		}
	}
	return value.Scalar{}, errReference
}
