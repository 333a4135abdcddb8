package wire

import "encoding/binary"

// Call is one step of a sequence: a call of a method, or a wait. It describes both the calls that a unit test has made,
// and the steps of a native search.
type Call struct {
	// Method is the method's name in the module, or "" for a wait.
	Method string
	// Arg is the argument, as a Candid message without its header.
	Arg []byte
	// Reply is encoded like Arg. It is empty if the call has not returned, or if the reply is longer than
	// MaxMessageBytes.
	Reply []byte
	// Failed is set if the call has returned an error, or has Panicked.
	Failed bool
	// Panicked is set if the call has panicked in a unit test.
	Panicked bool
	// Time is the program's clock at a recorded call, in nanoseconds since 1970. For a wait, it is the duration.
	Time int64

	// Instance is the number of the call's receiver among the states that one test has created.
	Instance int
	// Injected is set if Time comes from a clock that the test can replace, and not from time.Now.
	Injected bool
	// Unfit is set if no message can carry the argument of a recorded call.
	Unfit bool

	// Verbatim is set if the call is a test's own, at its position in that test, and so not generated.
	Verbatim bool
	// Fixed, unless it is 0, says that the argument is Method.Fixed[Fixed-1], and not Arg.
	Fixed int
}

// MaxMessageBytes limits an argument and a reply.
const MaxMessageBytes = 16 << 10

// Append appends the call to a log, as seven varints followed by Method, Arg and Reply. A search logs every step, for
// which JSON would be too slow.
func (c *Call) Append(log []byte) []byte {
	flags := uint64(1) // never 0, since a zero byte ends the log
	for i, set := range [...]bool{c.Failed, c.Injected, c.Verbatim, c.Panicked, c.Unfit} {
		if set {
			flags |= 2 << i
		}
	}
	for _, n := range [...]uint64{flags, uint64(c.Time), uint64(c.Instance), uint64(c.Fixed),
		uint64(len(c.Method)), uint64(len(c.Arg)), uint64(len(c.Reply))} {
		log = binary.AppendUvarint(log, n)
	}
	return append(append(append(log, c.Method...), c.Arg...), c.Reply...)
}

// ParseLog returns the calls that Append has written to a log. It ignores an incomplete call at the end, since the
// writer may have been killed. The calls alias the log.
func ParseLog(log []byte) (calls []Call) {
	for len(log) > 0 && log[0] != 0 {
		var numbers [7]uint64
		for i := range numbers {
			var size int
			if numbers[i], size = binary.Uvarint(log); size <= 0 {
				return calls
			}
			log = log[size:]
		}

		var texts [3][]byte
		for i, size := range numbers[4:] {
			if size > uint64(len(log)) {
				return calls
			}
			texts[i], log = log[:size:size], log[size:]
		}

		flags := numbers[0]
		calls = append(calls, Call{Failed: flags&2 != 0, Injected: flags&4 != 0, Verbatim: flags&8 != 0,
			Panicked: flags&16 != 0, Unfit: flags&32 != 0,
			Time: int64(numbers[1]), Instance: int(numbers[2]), Fixed: int(numbers[3]),
			Method: string(texts[0]), Arg: texts[1], Reply: texts[2]})
	}
	return calls
}
