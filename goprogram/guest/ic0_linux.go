package guest

// On the host, these variables take the place of the functions in ic0_unsafe.go, so that the rest of the package
// compiles. The tests set them.
//
// The file's name keeps it out of modules. A build constraint could not: the builder adds one to each file, and a file
// may have only one.
var (
	msgArgDataSize     func() uint32
	msgArgDataCopy     func(to *byte, offset, size uint32)
	argument           func() []byte
	argumentOfSize     func(size int) []byte
	reply              func(data []byte)
	reject, trap       func(text string)
	roundTime          func() int64
	canisterVersion    func() uint64
	performanceCounter func(kind uint32) uint64
	stablePages        func() uint64
	stableGrow         func(pages uint64) int64
	stableRead         func(offset, size uint64) []byte
	stableWrite        func(offset uint64, data []byte)
)
