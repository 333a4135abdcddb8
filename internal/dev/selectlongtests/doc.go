// Selectlongtests selects the tests that the quick jobs may not have run in full, so that `make check-full` need not
// repeat the rest.
//
// Usage, in the module's root:
//
//	go test $(go run ./internal/dev/selectlongtests ./fsm ./node)
//
// It prints a -run flag, followed by each given package that has a selected test. A test is selected if it can reach
// testing.Short or a Skip method, also through a package such as longtest: -short may skip or shorten it. All tests of
// a package are selected if its TestMain or an init function can reach one of those.
//
// The analysis follows names, not types, and ignores build constraints. So it can select too many tests, which only
// costs time.
package main
