//go:build !go1.25

package fsmtest

const virtualTime = false

func bubble(func()) {}

func (g *game) inClusters(errand, teller) {}

func (g *game) clusters(errand) (verdict, error) { return verdict{}, nil }
