package watch

import (
	"context"
	"encoding/base64"
	"strings"
	"time"
)

// Equal polls share their answers. But an answer that has used random numbers may be a secret, such as a new key, so
// each watch of such a query gets an entry of its own. The token of a random answer names that entry's owner, after
// ownerMark, since a replica keeps nothing else between polls.
const ownerMark = "."

// Await returns the query's answer as soon as its token is not p.Seen, or else that token after p.Wait. It fails if the
// replica stops leading.
func (h *Hub) Await(ctx context.Context, p Poll) (Answer, error) {
	began, seen := time.Now(), p.Seen
	var owner string
	p.Seen, owner, _ = strings.Cut(seen, ownerMark)
	a, err := h.await(ctx, p, owner)

	isShared := owner == ""
	if err == nil && isShared && a.IsRandom && a.Token != p.Seen {
		id := h.source.Entropy()
		owner = base64.RawURLEncoding.EncodeToString(id[:16])
		p.Wait = max(0, p.Wait-time.Since(began))
		a, err = h.await(ctx, p, owner)
	}

	switch {
	case err != nil:
		return Answer{}, err
	case a.Token == p.Seen:
		a.Token = seen
	case a.IsRandom:
		a.Token += ownerMark + owner
	}
	return a, nil
}
