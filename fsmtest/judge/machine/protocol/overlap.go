package protocol

// Pairing says which calls an Overlap makes concurrently.
type Pairing struct {
	// Persists selects Persist and Release as the reader. Otherwise the readers are the Getters, if there are any.
	Persists bool
	Getters  []Getter
	// Restores selects a Restore of the state after the entries as the writer. Otherwise that applies the entries.
	Restores bool
	// Later is another machine's snapshot of that state, or nil. With it, the entries are not applied.
	Later []byte
	// IsSerial calls the getters one by one after the entries, to find those that block or panic.
	IsSerial bool
	// Pass selects the order of the calls. Keys has arguments for getters, besides the keys in the state.
	Pass int
	Keys []string
}

// Getter is a method of the machine or of one of its fields.
type Getter struct {
	// Type is as in "store.FSM", without type arguments.
	Type, Method string
	// Name is as in "FSM.Get", with the type that declares the method.
	Name string
}

// Overlapped is the result of an Overlap.
type Overlapped struct {
	// Readers has the names of the getters that were called, or "Persist".
	Readers []string
	// Panicked names the getter of Response.Panic, if the same call succeeds once Restore has returned.
	Panicked string
	// Broken names getters that panic even then.
	Broken []string
	// Saved is the machine's own snapshot, if it has restored that.
	Saved []byte
}
