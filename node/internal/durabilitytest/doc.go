// Package durabilitytest has only tests. They run the log stores, the checkpoint store and the data directory on real
// files, kill them at their syncs, and cut the power (chaos/powerloss).
//
// TestStoresSurvive checks that nothing acknowledged is lost. TestMissingSyncsAreFound shows that TestStoresSurvive can
// fail: it turns one sync at a time into a no-op, and expects that to be detected, unless the table in syncs_test.go
// says why that sync is not necessary. `make power-loss` runs both in full.
package durabilitytest
