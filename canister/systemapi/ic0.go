package systemapi

// ic0Funcs lists the functions of the Internet Computer's System API, with their types and the kinds of execution that
// may call them, as in its interface specification.
var ic0Funcs = []row{
	{"msg_arg_data_size", ":p", hasArgument, sizeOf((*Host).argument)},
	{"msg_arg_data_copy", "ppp", hasArgument, copyOf((*Host).argument)},
	{"msg_caller_size", ":p", notInStart, sizeOf((*Host).caller)},
	{"msg_caller_copy", "ppp", notInStart, copyOf((*Host).caller)},
	{"msg_caller_info_data_size", ":p", knowsCaller, sizeOf((*Host).nothing)},
	{"msg_caller_info_data_copy", "ppp", knowsCaller, copyOf((*Host).nothing)},
	{"msg_caller_info_signer_size", ":p", knowsCaller, sizeOf((*Host).nothing)},
	{"msg_caller_info_signer_copy", "ppp", knowsCaller, copyOf((*Host).nothing)},
	{"msg_reject_code", ":i", hasReject, (*Host).msgRejectCode},
	{"msg_reject_msg_size", ":p", InReject | InCompositeReject, sizeOf((*Host).rejectText)},
	{"msg_reject_msg_copy", "ppp", InReject | InCompositeReject, copyOf((*Host).rejectText)},
	{"msg_deadline", ":I", inMethod, (*Host).msgDeadline},
	{"msg_reply_data_append", "pp", inMethod, (*Host).msgReplyDataAppend},
	{"msg_reply", "", inMethod, (*Host).msgReply},
	{"msg_reject", "pp", inMethod, (*Host).msgReject},
	{"msg_method_name_size", ":p", InInspect, sizeOf((*Host).methodName)},
	{"msg_method_name_copy", "ppp", InInspect, copyOf((*Host).methodName)},
	{"accept_message", "", InInspect, (*Host).acceptMessage},

	{"call_new", "pppppppp", canCall, (*Host).callNew},
	{"call_on_cleanup", "pp", canCall, (*Host).callOnCleanup},
	{"call_data_append", "pp", canCall, (*Host).callDataAppend},
	{"call_with_best_effort_response", "i", canCall, (*Host).callBestEffort},
	{"call_cycles_add128", "II", canCall, (*Host).callCyclesAdd},
	{"call_perform", ":i", canCall, (*Host).callPerform},

	{"canister_self_size", ":p", notInStart, sizeOf((*Host).self)},
	{"canister_self_copy", "ppp", notInStart, copyOf((*Host).self)},
	{"canister_status", ":i", notInStart, (*Host).canisterStatus},
	{"canister_version", ":I", notInStart, (*Host).canisterVersion},
	{"subnet_self_size", ":p", notInStart, sizeOf((*Host).subnet)},
	{"subnet_self_copy", "ppp", notInStart, copyOf((*Host).subnet)},
	{"subnet_self_node_count", ":i", notInStart, nodeCount},
	{"is_controller", "pp:i", always, (*Host).isController},
	{"in_replicated_execution", ":i", always, (*Host).inReplicatedExecution},
	{"time", ":I", notInStart, (*Host).time},
	{"global_timer_set", "I:I", canSetTimer, (*Host).globalTimerSet},
	{"performance_counter", "i:I", always, (*Host).performanceCounter},
	{"debug_print", "pp", always, (*Host).debugPrint},
	{"trap", "pp", always, (*Host).trap},

	{"stable64_size", ":I", always, (*Host).stableSize},
	{"stable64_grow", "I:I", always, (*Host).stableGrow},
	{"stable64_read", "III", always, (*Host).stableRead},
	{"stable64_write", "III", always, (*Host).stableWrite},

	{"certified_data_set", "pp", canCertify, (*Host).certifiedDataSet},
	{"data_certificate_present", ":i", notInStart, (*Host).certificatePresent},
	{"data_certificate_size", ":p", hasCertificate, needsCertificate(sizeOf((*Host).certificate))},
	{"data_certificate_copy", "ppp", hasCertificate, needsCertificate(copyOf((*Host).certificate))},
	{"root_key_size", ":p", notInStart & isReplicated, sizeOf((*Host).rootKey)},
	{"root_key_copy", "ppp", notInStart & isReplicated, copyOf((*Host).rootKey)},

	{"env_var_count", ":p", notInStart, (*Host).variableCount},
	{"env_var_name_size", "p:p", notInStart, (*Host).variableNameSize},
	{"env_var_name_copy", "pppp", notInStart, (*Host).variableNameCopy},
	{"env_var_name_exists", "pp:i", notInStart, (*Host).variableExists},
	{"env_var_value_size", "pp:p", notInStart, (*Host).variableValueSize},
	{"env_var_value_copy", "ppppp", notInStart, (*Host).variableValueCopy},

	{"canister_cycle_balance128", "p", notInStart, cycles128((*Host).balance)},
	{"canister_liquid_cycle_balance128", "p", notInStart, cycles128((*Host).balance)},
	{"msg_cycles_available128", "p", canAccept, cycles128((*Host).available)},
	{"msg_cycles_refunded128", "p", inCallback, cycles128((*Host).refunded)},
	{"msg_cycles_accept128", "IIp", canAccept, (*Host).cyclesAccept128},
	{"cycles_burn128", "IIp", canBurn, (*Host).cyclesBurn},
	{"mint_cycles128", "IIp", InUpdate | inCallback | InTask, noMint},
	{"cost_call", "IIp", always, free(2)},
	{"cost_create_canister", "p", always, free(0)},
	{"cost_http_request", "IIp", always, free(2)},
	{"cost_http_request_v2", "ppp", always, (*Host).outcallCost},
	{"cost_sign_with_ecdsa", "ppip:i", always, keyCost(1, KeyNames)},
	{"cost_sign_with_schnorr", "ppip:i", always, keyCost(2, KeyNames)},
	{"cost_vetkd_derive_key", "ppip:i", always, keyCost(1, nil)},
}

// ic0NarrowFuncs are the older functions that modules with a 64-bit memory do
// not have.
var ic0NarrowFuncs = []row{
	{"stable_size", ":i", always, (*Host).stable32Size},
	{"stable_grow", "i:i", always, (*Host).stable32Grow},
	{"stable_read", "iii", always, (*Host).stable32Read},
	{"stable_write", "iii", always, (*Host).stable32Write},

	{"canister_cycle_balance", ":I", notInStart, cycles64((*Host).balance)},
	{"msg_cycles_available", ":I", canAccept, cycles64((*Host).available)},
	{"msg_cycles_refunded", ":I", inCallback, cycles64((*Host).refunded)},
	{"msg_cycles_accept", "I:I", canAccept, (*Host).cyclesAccept64},
	{"call_cycles_add", "I", canCall, (*Host).callCyclesAdd},
}

// sizeOf and copyOf build the *_size and *_copy host functions, through which a canister reads a byte string of the
// host.
func sizeOf(data func(*Host) []byte) func(*Host, []uint64) (uint64, error) {
	return func(h *Host, _ []uint64) (uint64, error) { return uint64(len(data(h))), nil }
}

func copyOf(data func(*Host) []byte) func(*Host, []uint64) (uint64, error) {
	return func(h *Host, a []uint64) (uint64, error) { return 0, h.copyOut(data(h), a[0], a[1], a[2]) }
}

func zero(*Host, []uint64) (uint64, error) { return 0, nil }
