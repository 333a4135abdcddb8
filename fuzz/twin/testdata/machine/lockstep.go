//go:build lockstep

package main

//lockstep:local Server.applied excused
