// Package infer finds the commands that a Go method decodes from its arguments, by reading the source.
//
// A walk is one abstract interpretation of the method. It follows the arguments through the user's functions, closures
// and tables of handlers, and through the structs and lists that the program builds (composite.go). It records which
// bytes are decoded into which type, which values are compared with constants, and which fields are read:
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
// # Words
//
//   - The input is the method's arguments, and all that is decoded from them. An inputPath names a part of it.
//   - A value escapes if it reaches code that a walk does not follow.
//   - A binding is an assumption about a part of the input, such as that the field Op is "put".
//   - A case (kindCase) is one kind of command: its bindings, and the facts of the walk under them.
//   - A shape (command.Shape) describes how a value is encoded. A form has the shapes of all arguments for one case.
//   - A header is a number in the bytes before an encoding, such as a first byte that says which type follows.
//   - A view is an untyped JSON value as the program uses it: after a type assertion, or marshaled again.
//
// # Invariants
//
//   - A form leaves out a field only if no walk of that form can read it. A value that escapes counts as read, with all
//     its fields.
//   - The result only steers generators. A wrong form makes calls that the program refuses, and no wrong verdict.
//   - The same source gives the same result.
//
// # Goroutines
//
// The package starts none. A Program belongs to one goroutine.
package infer
