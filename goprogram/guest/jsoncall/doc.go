// Package jsoncall converts the arguments and results of a call in JSON, inside the module. It calls exactjson
// with the method's own types, and so has no rules of its own for values.
//
// Each argument is what exactjson.Unmarshal makes of it, except that an unknown field is an error. Each result is what
// exactjson.Marshal makes of it. Package protocall takes over for protobuf messages.
//
// Arguments and Results are that definition. Calls use Reader and Writer, which have the same outcomes: they try
// package plainjson on each value, and pass only those that it declines to exactjson.
//
// Refusal tells a search which of its values no call in JSON could have.
package jsoncall
