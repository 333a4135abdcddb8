package machine

import (
	"errors"
	"reflect"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/fuzzer/native/machine/protocol"
)

// property is a method of the machine that states a rule.
type property struct {
	name  string
	check func() error
}

// findProperties adds the methods of receiver that have a property's name and signature.
func (in *instance) findProperties(receiver any) {
	v := reflect.ValueOf(receiver)
	if !v.IsValid() {
		return
	}

	for i := range v.NumMethod() {
		p := property{name: v.Type().Method(i).Name}
		switch method := v.Method(i).Interface().(type) {
		case func() error:
			p.check = method
		case func() bool:
			p.check = func() error {
				if !method() {
					return errors.New("it returned false")
				}
				return nil
			}
		default:
			continue
		}

		if strings.HasPrefix(p.name, "Invariant") {
			in.invariants = append(in.invariants, p)
		} else if strings.HasPrefix(p.name, "AtRest") {
			in.atRest = append(in.atRest, p)
		}
	}
}

// judgeProperties calls properties until one fails.
func judgeProperties(r *protocol.Request, out *protocol.Response, properties []property) (err error) {
	for _, p := range properties {
		out.Property = p.name // before the call, which may panic
		if controlled(r, out, func() { err = p.check() }); err != nil {
			return err
		}
	}
	return nil
}
