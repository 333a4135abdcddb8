package gobuild

import (
	"go/ast"
	"go/types"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// funcValue is a function that the program uses as a value, as in `f := s.flush`. The analysis of timers (timerwalk.go)
// takes such functions for the possible targets of an indirect call.
type funcValue struct {
	// signature is the type of the value.
	signature types.Type
	// body is nil unless the user's code declares the function.
	body *ast.BlockStmt
	// isWait is set for a library's method Wait, which is assumed to block.
	isWait bool
}

// mayHaveType reports whether f may have the type t.
func (f funcValue) mayHaveType(t *types.Signature) bool {
	own, isFunc := f.signature.(*types.Signature)
	return isFunc && gotypes.HaveAlikeParts(own, t)
}

// funcValues returns the function literals and named functions that the user's code uses without calling them, and the
// functions that it gets from libraries.
func funcValues(code *gosource.Code) (values []funcValue) {
	for e := range gosource.Nodes[ast.Expr](code.Decls()...) {
		values = append(values, libraryFuncResults(code, e)...)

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

// libraryFuncResults returns the results of e that are functions, if e calls a function whose body is not in the user's
// code. An example is a context.CancelFunc.
func libraryFuncResults(code *gosource.Code, e ast.Expr) (values []funcValue) {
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
