// Package launcher restricts a process with Landlock and seccomp, and replaces it with a program. Package sandbox
// starts its own binary again for that, and describes the rules.
//
// The launcher runs in an init function, so each launch pays for all packages that Go initializes earlier. That is why
// it is a package of its own, and imports little: with net or os/exec, it would follow most packages of the binary.
package launcher
