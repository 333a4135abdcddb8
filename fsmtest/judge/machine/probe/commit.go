package probe

// Commit offers a point for a kill before a store writes through a mapping. Its result is only for Then.
func Commit() struct{} {
	syncNothing()
	return struct{}{}
}

// Then returns err. Then(Commit(), tx.Commit()) makes both calls in order, within any expression and without generics.
func Then(_ struct{}, err error) error { return err }
