package cli

import (
	"context"
	"sync/atomic"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/node"
)

// termsSource holds the function that returns a command's terms. An application's modules are known only once it has
// been opened, and an error while opening it needs them too.
type termsSource = atomic.Pointer[func() goterms.Terms]

type termsKey struct{}

// Terms returns the terms of the Go packages that a command works with. Execute renders the command's error in them.
func Terms(c *cobra.Command) goterms.Terms { return termsOf(c.Context()) }

// SetTerms sets the result of Terms, for a command that has no application.
func SetTerms(c *cobra.Command, t goterms.Terms) {
	setTermsSource(c, func() goterms.Terms { return t })
}

func setTermsSource(c *cobra.Command, get func() goterms.Terms) {
	if source := termsSourceOf(c.Context()); source != nil {
		source.Store(&get)
	}
}

func termsOf(ctx context.Context) goterms.Terms {
	if source := termsSourceOf(ctx); source != nil && source.Load() != nil {
		return (*source.Load())()
	}
	return nil
}

// termsSourceOf returns nil for a command that Execute has not started.
func termsSourceOf(ctx context.Context) (source *termsSource) {
	if ctx != nil {
		source, _ = ctx.Value(termsKey{}).(*termsSource)
	}
	return source
}

// LiveTerms returns the terms of those named programs of a running cluster that are Go packages. Errors are ignored:
// the output then has the module's names.
func LiveTerms(ctx context.Context, client *node.Client, names []string) goterms.Terms {
	t := goterms.Terms{}
	for _, name := range names {
		if did, err := client.Interface(ctx, name); err == nil && metadata.IsInterface(did) {
			t[name] = metadata.NamesOfInterface(did)
		}
	}
	return t
}
