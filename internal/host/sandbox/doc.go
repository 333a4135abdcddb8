// Package sandbox runs a program so that it cannot change the machine, and reports what it was denied. It needs no
// privileges and no namespaces, and so works in a container. It needs Landlock (Linux 5.13) and seccomp, with the
// process's only seccomp listener. Without permission to read /proc/PID/mem, it denies writes in the folder too.
//
//	Run ─▶ this binary again (launcher): Landlock, seccomp ─▶ execve ─▶ the program
//	 ▲                                                                     │
//	 └── supervisor ◄── each system call that the filter does not allow ───┘
//
// The program may compute, start threads, read files, and create, write, rename and remove files in one folder. All
// else fails with EPERM: other writes, metadata such as modes and times, links, processes, sockets, and signals to
// other processes. It guards against accidents, and keeps nothing secret: the program reads what its user can read.
//
// # Servers
//
// Command.Server adds what the tests and stores of a server need. The program may:
//
//   - bind TCP and UDP sockets to any address. Each is tied to the loopback device, so no other host reaches it.
//   - connect and send to the addresses on which it listens at that moment. Any other port of this host looks closed,
//     which is a denial unless the program has once bound that port. Other hosts and multicast groups are denied.
//   - use socket pairs and Unix sockets in the folder, and ask netlink about interfaces.
//   - make links, truncate and lock files, and change modes, owners and times in the folder.
//   - take a shared lock on any file that it can read, and make sparse files of any size.
//
// Two kinds of failure are no denials. A call on a path outside the folder fails with ENOENT or EEXIST if it would do
// so without the sandbox. Optional features with a usual fallback, such as multipath TCP, look unsupported.
//
// A socket is replaced when it first needs an address. Of the options that were set before, it keeps SO_REUSEADDR,
// SO_REUSEPORT and IPV6_V6ONLY. Earlier copies of its descriptor, and registrations with epoll, stay with the old one.
//
// # Changes
//
// With Command.OnChange, the filter also sends writes, msync and writable shared mappings to the supervisor, which
// reports each call that may change the names or contents of the folder's files. The caller lets it proceed, fails it,
// cuts it at a page's end, or holds it until the program is killed. Other threads go on meanwhile. These are not
// reported:
//
//   - calls that certainly change nothing, such as the removal of a missing file or a write to an unlinked one;
//   - fsync, and changes of modes, owners and times;
//   - writes through a mapping, or to the descriptor numbers of the standard streams and Command.Files.
//
// Once the supervisor has received a call, only a fatal signal ends its wait (Linux 5.19, see CanWatch). An earlier
// signal restarts the call unseen if its handler has SA_RESTART, as all of Go's do. Otherwise it fails with EINTR.
//
// # Invariants
//
//   - The filter lists what is allowed, so a system call that Linux gains later is denied.
//   - Landlock confines the calls that open, create, link, rename or remove a file. The supervisor reads their paths
//     only to report a denial, which Landlock would not, so a path that changes in between gains nothing.
//   - The kernel keeps the traffic of a server on the loopback device, whatever address the supervisor has read.
//   - The program starts only after all restrictions are in place, and has no descriptors but its standard streams
//     and Command.Files.
//
// # Races
//
// For a server's other calls, the supervisor looks first and the kernel acts afterwards. So:
//
//   - A thread that changes an address, a path, a link or a descriptor in between can reach another local port or Unix
//     socket, or change the metadata of a file outside the folder. Before Linux 6.2, it can also truncate that file.
//   - If the program closes a port in between and another program binds it at once, the call reaches that program.
//     A connected UDP socket is checked only when it connects, so there the gap lasts as long as the socket.
//   - Two programs that both ask to share a port, as with SO_REUSEPORT, share its traffic. And any program on this host
//     can connect to the server.
//   - Memory and disk are polled, and may exceed their limits until the next look. That misses a directory that the
//     program has made unreadable.
//
// # Goroutines
//
// Run may be called from any goroutine, which then is the supervisor. Others watch the memory and the disk. Importing
// the package adds the launcher to the binary: it runs in an init function.
package sandbox
