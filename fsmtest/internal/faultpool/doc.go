// Package faultpool chooses the kills and the failing writes of a search.
//
// A point is a moment at which a fault can be injected, such as "before the third write of this call of Apply". A
// machine has far more points than a search can try. So the pool groups the points that are alike, and spreads the
// faults over the groups. A cut is a fault that lets a write store its data only up to the end of a page.
//
//	judged logs ─▶ Offer ─▶ NextLog ─▶ a run that lists the points ─▶ Add ─▶ Next ─▶ a Trial
//
// # Invariants
//
//   - The choices depend only on the seed and on the order of the calls.
//   - A machine that changes no file gets no Trial.
//   - AddCuts and NextCut do not change the trials of Next, unless a cut is preferred.
//   - A group keeps a bounded sample of its points.
//
// The package runs nothing. All jobs of a search share one Pool.
package faultpool
