package sandbox

import "golang.org/x/sys/unix"

const auditArch = unix.AUDIT_ARCH_AARCH64

// harmlessArchCalls are the harmless calls that only this architecture has.
var harmlessArchCalls []uint32

// serverArchCalls are those that Command.Server adds.
var serverArchCalls []uint32

func serverArchRules() []unix.SockFilter { return nil }

// withModernCall returns r, since this architecture has no older forms of calls.
func withModernCall(r *request) *request { return r }
