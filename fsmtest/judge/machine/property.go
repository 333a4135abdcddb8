package machine

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

// property is a method of the machine that states a rule.
type property struct {
	name  string
	check func() error
}

// findProperties adds the methods of receiver that have a property's name and signature, unless they are ignored.
func (in *instance) findProperties(receiver any, ignored []string) {
	v := reflect.ValueOf(receiver)
	if !v.IsValid() {
		return
	}

	for i := range v.NumMethod() {
		p := property{name: v.Type().Method(i).Name, check: checkOf(v.Method(i).Interface())}
		switch {
		case p.check == nil, slices.Contains(ignored, p.name):
		case strings.HasPrefix(p.name, "Invariant"):
			in.invariants = append(in.invariants, p)
		case strings.HasPrefix(p.name, "AtRest"):
			in.atRest = append(in.atRest, p)
		}
	}
}

// checkOf returns a function that calls a method, or nil if that has no property's signature.
func checkOf(method any) func() error {
	switch method := method.(type) {
	case func() error:
		return method
	case func(context.Context) error:
		return func() error { return method(context.Background()) }
	case func(context.Context) bool:
		return checkOf(func() bool { return method(context.Background()) })
	case func() bool:
		return func() error {
			if !method() {
				return errors.New("it returned false")
			}
			return nil
		}
	}
	return nil
}

// judgeProperties calls properties until one fails.
func judgeProperties(r *protocol.Request, out *protocol.Response, properties []property) (err error) {
	for _, p := range properties {
		if r.Property != "" && r.Property != p.name {
			continue
		}
		out.Property = p.name // before the call, which may panic
		if controlled(r, out, func() { err = p.check() }); err != nil {
			return err
		}
	}
	return nil
}

// callInvariants adds the failure of an invariant to the response for an entry, and nothing else.
func (s *server) callInvariants(r *protocol.Request, out *protocol.Response) error {
	sites := out.Sites
	if err := judgeProperties(r, out, s.current.invariants); err != nil {
		return err
	}
	out.Sites, out.Property = sites, ""
	return nil
}
