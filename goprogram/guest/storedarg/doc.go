// Package storedarg adapts the stored JSON argument of New to the parameters of a later version, inside the module.
//
// The argument is stored as it was sent, so it keeps its names. A member goes to the field that has its name in JSON,
// or else as a former name in a tag. A member that no field takes is dropped, as is an argument that New has lost.
// That is wrong if the member's field is still there, so each version records the field that has read it.
package storedarg
