package fsmcheck

// canGenerate reports whether the forms of the machine's commands are known.
func (l *ledger) canGenerate() bool { return false }
