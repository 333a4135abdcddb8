package systemapi

import (
	"bytes"
	"strings"
)

// Limits on the outgoing calls that one execution can make. A call that exceeds them is not queued (see
// hasRoom), and ic0.call_perform reports that. A method name that is too long traps in ic0.call_new.
const (
	maxCalls      = 500      // from alignedRules on, for each callee
	maxCallsBytes = 16 << 20 // total size of the arguments and method names
	maxMethodName = 20_000   // length of a method name, in bytes
)

// maxQueuedBytes bounds the memory that a canister's large calls take before they are delivered. From alignedRules on,
// a call may exceed maxCallsBytes or Limits.ReplyBytes while it fits into this total with Env.QueuedBytes.
const maxQueuedBytes = 128 << 20

// cannotQueue is the result of call_perform for a call that is not queued: reject code SYS_TRANSIENT.
const cannotQueue = 2

// callNew starts a new outgoing call, and discards any call that is still under construction.
func (h *Host) callNew(a []uint64) (uint64, error) {
	h.call = nil
	callee, err := h.principal(a[0], a[1], "ic0.call_new")
	if err != nil {
		return 0, err
	}
	if a[3] > maxMethodName {
		return 0, trapf("ic0.call_new: a method's name of %d bytes, the limit is %d", a[3], maxMethodName)
	}
	name, err := h.calledMethod(a[2], a[3])
	if err != nil {
		return 0, err
	}
	h.call = &Call{Callee: bytes.Clone(callee), Method: name, OnReply: Callback{a[4], a[5]}, OnReject: Callback{a[6], a[7]}}
	return 0, nil
}

// calledMethod reads the method name of a call. From alignedRules on, invalid UTF-8 is replaced and does not trap.
func (h *Host) calledMethod(ptr, size uint64) (string, error) {
	if h.limits.Rules < alignedRules {
		return h.utf8(ptr, size, "ic0.call_new: the method's name")
	}
	mem, err := h.bytes(ptr, size)
	return strings.ToValidUTF8(string(mem), "\uFFFD"), err
}

// begun returns the outgoing call that ic0.call_new has started, or a trap if there is none. caller is the name of the
// host function, for the trap's text.
func (h *Host) begun(caller string) (*Call, error) {
	if h.call == nil {
		return nil, trapf("ic0.%s: no call has been begun", caller)
	}
	return h.call, nil
}

func (h *Host) callOnCleanup(a []uint64) (uint64, error) {
	call, err := h.begun("call_on_cleanup")
	if err != nil {
		return 0, err
	}
	if call.OnCleanup != nil {
		return 0, trapf("ic0.call_on_cleanup: the call has a cleanup callback")
	}
	call.OnCleanup = &Callback{a[0], a[1]}
	return 0, nil
}

func (h *Host) callDataAppend(a []uint64) (uint64, error) {
	call, err := h.begun("call_data_append")
	if err != nil {
		return 0, err
	}
	limit := max(h.limits.ReplyBytes, h.x.Env.CallBytes-min(h.x.Env.CallBytes, uint64(len(call.Method))))
	if err := fits("ic0.call_data_append: an argument", len(call.Arg), a[1], limit); err != nil {
		return 0, err
	}
	mem, err := h.bytes(a[0], a[1])
	if err != nil {
		return 0, err
	}
	call.Arg = append(call.Arg, mem...)
	return 0, nil
}

func (h *Host) callBestEffort(a []uint64) (uint64, error) {
	call, err := h.begun("call_with_best_effort_response")
	if err != nil {
		return 0, err
	}
	if call.TimeoutSeconds != 0 {
		return 0, trapf("ic0.call_with_best_effort_response: the call has a timeout")
	}
	const longest = 300 // the Internet Computer's longest timeout, in seconds
	call.TimeoutSeconds = uint32(max(1, min(a[0], longest)))
	return 0, nil
}

func (h *Host) callPerform([]uint64) (uint64, error) {
	call, err := h.begun("call_perform")
	if err != nil {
		return 0, err
	}
	h.call = nil
	size := uint64(len(call.Arg) + len(call.Method))
	if !h.hasRoom(call, size) {
		return cannotQueue, nil
	}
	if full := h.x.Env.QueueFull; full != nil && full(call) {
		return cannotQueue, nil
	}
	h.callBytes += size
	if h.callsTo != nil {
		h.callsTo[string(call.Callee)]++
	}
	h.cyclesSent = h.cyclesSent.Add(call.Cycles)
	h.effects.Calls = append(h.effects.Calls, *call)
	return 0, nil
}

// hasRoom reports whether the execution may queue one more call, of the given size.
func (h *Host) hasRoom(call *Call, size uint64) bool {
	aligned, calls, total := h.limits.Rules >= alignedRules, len(h.effects.Calls), h.callBytes+size
	switch {
	case uint64(calls) >= h.x.Env.CallsLeft:
		return false
	case calls >= maxCalls && (!aligned || h.queuedFor(call.Callee) >= maxCalls):
		return false
	case total <= maxCallsBytes && uint64(len(call.Arg)) <= h.limits.ReplyBytes:
		return true
	}
	return aligned && h.x.Env.QueuedBytes+total <= maxQueuedBytes
}

// queuedFor returns the number of calls to callee that the execution has queued.
func (h *Host) queuedFor(callee []byte) int {
	if h.callsTo == nil {
		h.callsTo = map[string]int{}
		for _, c := range h.effects.Calls {
			h.callsTo[string(c.Callee)]++
		}
	}
	return h.callsTo[string(callee)]
}
