// Package protocall converts the protobuf messages of a call in JSON with protojson, inside the module. Only a program
// that has messages links it, and with its own version of protobuf.
//
// It handles a message, and pointers, slices and maps of messages. A struct that only contains a message is left to
// encoding/json, as it is in a client.
package protocall
