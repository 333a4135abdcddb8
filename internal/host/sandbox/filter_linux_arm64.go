package sandbox

import "golang.org/x/sys/unix"

const auditArch = unix.AUDIT_ARCH_AARCH64

// harmlessArchCalls are the harmless calls that only this architecture has.
var harmlessArchCalls []uint32
