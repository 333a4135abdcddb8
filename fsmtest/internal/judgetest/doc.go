// Package judgetest has the helpers for tests of package fsmcheck, and those of its tests that build a machine.
//
// The other tests start their own binary as the machine, thousands of times. Package fsmbuild would add its
// initialization to each start, so they must not import it.
package judgetest
