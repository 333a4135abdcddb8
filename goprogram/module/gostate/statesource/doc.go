// Package statesource connects package gostate to the places that hold a program's module and memory: checkpoints, and
// the states of a running state machine.
//
// A page of a checkpoint is verified when it is read, so corruption is an error and not a wrong value. The package
// starts no goroutines.
package statesource
