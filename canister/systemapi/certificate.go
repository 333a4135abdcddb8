package systemapi

import "github.com/lockstep-raft/lockstep/internal/ic/certificate"

// hasCertificate is the set of execution kinds that get a data certificate: those that run on a single replica. No replicated outcome
// depends on a certificate's bytes.
const hasCertificate = InQuery | InCompositeQuery

// getsCertificate reports whether the running execution gets a data certificate.
func (h *Host) getsCertificate() bool {
	return h.x.Occasion&hasCertificate != 0 && !(h.x.Env.NoCertificate && h.limits.Rules >= alignedRules)
}

// needsCertificate wraps a host function so that it traps in an execution without a data certificate.
func needsCertificate(call func(*Host, []uint64) (uint64, error)) func(*Host, []uint64) (uint64, error) {
	return func(h *Host, a []uint64) (uint64, error) {
		if !h.getsCertificate() {
			return 0, trapf("there is no data certificate: only the canister that a client queries gets one")
		}
		return call(h, a)
	}
}

// certificate returns the data certificate: the agents' time and the certified data, signed with the well-known test
// key. It returns nil if the execution gets no certificate. The result is cached for the execution, since
// signing takes far longer than the fuel charged for it.
func (h *Host) certificate() []byte {
	if h.getsCertificate() && h.certified == nil {
		type children = certificate.Children
		own := certificate.Map(children{"certified_data": certificate.Leaf(h.effects.CertifiedData)})
		h.certified = certificate.Certify(certificate.Map(children{
			"canister": certificate.Map(children{string(h.self()): own}),
			"time":     certificate.Nat(uint64(h.x.Env.Time - h.x.Env.TimeAhead)),
		}))
	}
	return h.certified
}

func (h *Host) certificatePresent([]uint64) (uint64, error) {
	if !h.getsCertificate() {
		return 0, nil
	}
	return 1, nil
}
