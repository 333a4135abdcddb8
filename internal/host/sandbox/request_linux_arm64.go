package sandbox

// withModernCall returns r, since this architecture has no older forms of calls.
func withModernCall(r *request) *request { return r }
