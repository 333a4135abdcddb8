package gobuild

import (
	"go/ast"
	"go/types"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// funcValue is a function that is used as a value.
type funcValue struct {
	signature types.Type
	// body is nil unless the function is the user's.
	body *ast.BlockStmt
	// isWait is set for a library's method Wait.
	isWait bool
}

// mayBe reports whether f may have the type t.
func (f funcValue) mayBe(t *types.Signature) bool {
	own, isFunc := f.signature.(*types.Signature)
	return isFunc && gotypes.HaveAlikeParts(own, t)
}

func (s *source) funcValues() (values []funcValue) {
	for e := range gosource.Nodes[ast.Expr](s.Decls()...) {
		values = append(values, s.foreignResults(e)...)
		switch parent := s.Parent(e).(type) {
		case *ast.SelectorExpr: // the whole selector is the value
			continue
		case *ast.CallExpr:
			if parent.Fun == e {
				continue
			}
		}

		value, fn := funcValue{signature: s.Info.TypeOf(e)}, s.FuncOf(e)
		switch literal, isLiteral := e.(*ast.FuncLit); {
		case isLiteral:
			value.body = literal.Body
		case fn == nil || value.signature == nil:
			continue
		case s.FuncDecl(fn) != nil:
			value.body = s.FuncDecl(fn).Body
		default:
			value.isWait = fn.Name() == "Wait"
		}
		values = append(values, value)
	}
	return values
}

// foreignResults returns the functions that e gets from code that is not the user's, such as a context.CancelFunc.
func (s *source) foreignResults(e ast.Expr) (values []funcValue) {
	fn := s.Callee(e)
	if fn == nil || s.FuncDecl(fn) != nil {
		return nil
	}

	for result := range fn.Signature().Results().Variables() {
		if signature, isFunc := result.Type().Underlying().(*types.Signature); isFunc {
			values = append(values, funcValue{signature: signature})
		}
	}
	return values
}
