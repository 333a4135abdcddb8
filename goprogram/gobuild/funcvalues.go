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

func funcValues(code *gosource.Code) (values []funcValue) {
	for e := range gosource.Nodes[ast.Expr](code.Decls()...) {
		values = append(values, foreignResults(code, e)...)
		switch parent := code.Parent(e).(type) {
		case *ast.SelectorExpr: // the whole selector is the value
			continue
		case *ast.CallExpr:
			if parent.Fun == e {
				continue
			}
		}

		value, fn := funcValue{signature: code.Info.TypeOf(e)}, code.FuncOf(e)
		switch literal, isLiteral := e.(*ast.FuncLit); {
		case isLiteral:
			value.body = literal.Body
		case fn == nil || value.signature == nil:
			continue
		case code.FuncDecl(fn) != nil:
			value.body = code.FuncDecl(fn).Body
		default:
			value.isWait = fn.Name() == "Wait"
		}
		values = append(values, value)
	}
	return values
}

// foreignResults returns the functions that e gets from code that is not the user's, such as a context.CancelFunc.
func foreignResults(code *gosource.Code, e ast.Expr) (values []funcValue) {
	fn := code.Callee(e)
	if fn == nil || code.FuncDecl(fn) != nil {
		return nil
	}

	for result := range fn.Signature().Results().Variables() {
		if signature, isFunc := result.Type().Underlying().(*types.Signature); isFunc {
			values = append(values, funcValue{signature: signature})
		}
	}
	return values
}
