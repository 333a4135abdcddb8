// Package powerloss simulates a loss of power on real files, for programs that run under package exact.
//
//	tracer                                  traced processes
//	exact.Start(cmd, {Observer: Model})
//	Model ◄── write, fsync, rename, … ───── the program under test
//	      ◄── Watch, KillAtSync, Tear, … ── the driver, which starts and kills it
//
// The kernel executes all system calls except the syncs of watched files. Before each change in a watched directory,
// the [Model] records how to undo it, and a sync discards those records. [Drop] and [Tear] then undo all of the
// remaining changes, or some.
//
// # What a power loss can do
//
// The model guarantees what the manual pages of Linux do, plus three things that its journaling file systems provide:
// a sector of 512 bytes is written atomically, a rename is atomic, and a file never shows the bytes of another.
//
//	change                             durable after                     until then
//	write, in any form                 fsync or fdatasync of the file    each sector has any of its versions
//	  with O_SYNC, O_DSYNC, RWF_*SYNC  the call, for its own range
//	size, truncate, fallocate, clone   fsync or fdatasync of the file    kept up to a point in the order of the calls;
//	                                                                     an append may end at any block of 4 KiB
//	create, link, unlink, mkdir, …     fsync of the directory            kept or lost; ordered only for the same name
//	rename                             fsync of either directory         the same, as a whole
//	chmod                              fsync of the file                 any of its values
//
// sync and syncfs make everything durable. close, sync_file_range and O_DIRECT make nothing durable. File times are
// not restored.
//
// # What it cannot model
//
// After any of these in a watched directory, Drop and Tear return an error that names the call: a writable shared
// mapping, msync, splice into a file, an unknown ioctl, chown, extended attributes, special files, O_TMPFILE, and a
// rename across the directory's boundary. They also fail after any use of io_uring or AIO, and if the directory's
// entries differ from the model's. Writes to existing files by processes outside the run go unnoticed.
//
// # Goroutines
//
// The package has none. The Model runs on the tracing goroutine.
//
// # Sources
//
// The manual pages fsync(2), open(2), pwrite(2), readv(2), sync_file_range(2) and msync(2).
package powerloss
