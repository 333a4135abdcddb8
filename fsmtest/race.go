//go:build race

package fsmtest

const raceEnabled = true
