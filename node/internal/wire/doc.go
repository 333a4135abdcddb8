// Package wire defines the HTTP protocol that clients and nodes share: headers, JSON bodies, stream lines and error
// outcomes. It also sends single requests, for the client and for a node that forwards to its leader.
//
// # Outcomes
//
// A failed call is either refused (it did not take effect) or unknown (it may have). An unclassified error is
// unknown. Exchange reports a refusal only if no part of the request was written.
//
// # Frozen nodes
//
// A frozen process accepts connections but never responds. After QuietTime without a response, Watch probes the node
// with a cheap request, and cancels the call if the probe fails.
//
// JSON field names are released API. Packages node and client export the public types as aliases.
package wire
