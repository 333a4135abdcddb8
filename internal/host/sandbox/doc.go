// Package sandbox runs a program so that it cannot change the machine, and reports what it was denied. It needs no
// privileges and no namespaces, and so works in a container. It needs Landlock (Linux 5.13) and seccomp.
//
//	Run ─▶ this binary again (launcher): Landlock, seccomp ─▶ execve ─▶ the program
//	 ▲                                                                     │
//	 └── supervisor ◄── each system call that the filter does not allow ───┘
//
// The program may compute, start threads, read files, and create, write, rename and remove files in one folder. All
// else fails with EPERM: other writes, metadata such as modes and times, links, processes, sockets, and signals to
// other processes. It guards against accidents, and keeps nothing secret: the program reads what its user can read.
//
// # Invariants
//
//   - The filter lists what is allowed, so a system call that Linux gains later is denied.
//   - The supervisor reads paths only to report a denial, which Landlock would not. Landlock confines the calls that
//     the supervisor lets through, so a path that changes in between gains nothing.
//   - The program starts only after all restrictions are in place, and has no descriptors but its standard streams
//     and Command.Files.
//
// # Goroutines
//
// Run may be called from any goroutine, which then is the supervisor. Importing the package adds the launcher to the
// binary: it runs in an init function.
package sandbox
