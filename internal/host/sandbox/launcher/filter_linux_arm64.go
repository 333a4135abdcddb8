package launcher

import "golang.org/x/sys/unix"

// AuditArch identifies the system calls of this architecture.
const AuditArch = unix.AUDIT_ARCH_AARCH64

// harmlessArchCalls are the harmless calls that only this architecture has.
var harmlessArchCalls []uint32

// serverArchCalls are those that Command.Server adds.
var serverArchCalls []uint32

func serverArchRules() []unix.SockFilter { return nil }
