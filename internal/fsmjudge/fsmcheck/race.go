//go:build race

package fsmcheck

const raceEnabled = true
