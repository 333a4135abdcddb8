// Package gotypes classifies the types and signatures of a user's program. The builder of its module and the writers
// of its native tests share these functions, so that they agree on what a message carries.
package gotypes
