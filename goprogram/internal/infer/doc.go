// Package infer finds the commands that a Go method decodes from its arguments, by reading the source.
//
// A walk follows the arguments through the user's functions, closures and tables of handlers, and through the structs
// and lists that the program builds (composite.go). It notes which bytes are decoded into which type, which values are
// compared with constants, and which fields are read:
//
//	walk (statement.go, expression.go, call.go, decoder.go) ─▶ facts
//	  ▲                                                          │ a value that selects the kind of command?
//	  └──────── once more for each constant (split.go) ◀─────────┤
//	                                                             ▼ no
//	                                                  command.Form (shape.go, fields.go)
//
// With a value bound to a constant, a walk takes only the branches for that constant. So it meets the payload type of
// that kind alone, whether a switch, a chain of ifs or a table selects it.
//
// A JSON value in an interface or a map has no type in its declaration. It gets one from its uses: type assertions,
// constant keys, and a decoder that reads a new encoding of it (payload.go, payloadshape.go).
//
// # Invariants
//
//   - A form leaves out a field only if no walk of that form can read it. A value that reaches code which a walk does
//     not follow counts as read, with all its fields.
//   - The result only steers generators. A wrong form makes calls that the program refuses, and no wrong verdict.
//   - The same source gives the same result.
//
// # Goroutines
//
// The package starts none. A Program belongs to one goroutine.
package infer
