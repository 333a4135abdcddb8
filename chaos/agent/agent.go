package agent

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"maps"
	"net/http"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/lockstep-raft/lockstep/canister/systemapi"
	"github.com/lockstep-raft/lockstep/internal/ic/certificate"
	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
)

// Agent sends requests to one replica. It is safe for concurrent use.
type Agent struct {
	HTTP *http.Client
	// URL is the base URL of the replica's client port, without a trailing slash.
	URL string
	// Identity signs the requests; nil is anonymous.
	Identity *envelope.Identity
	// Header is added to each request. A "Host" entry overrides the request's host.
	Header http.Header
}

// Request is a signed request. It can be sent any number of times.
type Request struct {
	ID   envelope.Hash
	Path string
	Body []byte
}

// lifetime is how long a signed request stays valid. It matches the expiry that real agents set.
const lifetime = 4 * time.Minute

// Sign signs c and returns a request for the newest version of its endpoint. effective is the effective canister ID,
// which goes into the URL. Sign sets a random nonce for a call, and the expiry unless c has one.
func (a *Agent) Sign(effective []byte, c envelope.Content) Request {
	version := 3
	if c.Type == envelope.Call {
		version, c.Nonce = 4, []byte(rand.Text())
	}
	if c.Type != envelope.ReadState {
		// Make both non-nil: a nil Blob is left out of the request, but an empty one must be sent.
		c.Canister, c.Arg = append(envelope.Blob{}, c.Canister...), append(envelope.Blob{}, c.Arg...)
	}
	if c.Expiry == 0 {
		c.Expiry = uint64(time.Now().Add(lifetime).UnixNano())
	}
	e, id := a.Identity.Sign(c)
	path := fmt.Sprintf("/api/v%d/canister/%s/%s", version, systemapi.PrincipalText(effective), c.Type)
	return Request{ID: id, Path: path, Body: envelope.Marshal(e)}
}

// Response is a replica's decoded response. It has the fields of every kind of response; those that do not apply are
// zero.
type Response struct {
	// Code is the HTTP status. Text is the response body if Code is not 200.
	Code   int         `cbor:"-"`
	Text   string      `cbor:"-"`
	Header http.Header `cbor:"-"`

	Status      string `cbor:"status"`
	Certificate []byte `cbor:"certificate"`
	Reply       struct {
		Arg []byte `cbor:"arg"`
	} `cbor:"reply"`
	RejectCode    uint64 `cbor:"reject_code"`
	RejectMessage string `cbor:"reject_message"`
	ErrorCode     string `cbor:"error_code"`
	Signatures    []struct {
		Timestamp uint64 `cbor:"timestamp"`
		Signature []byte `cbor:"signature"`
		Identity  []byte `cbor:"identity"`
	} `cbor:"signatures"`
}

// Send posts a request. An HTTP error status is not an error: it is returned in Response.Code.
func (a *Agent) Send(ctx context.Context, r Request) (*Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, a.URL+r.Path, bytes.NewReader(r.Body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/cbor")
	maps.Copy(request.Header, a.Header)
	request.Host = a.Header.Get("Host")
	answer, err := a.HTTP.Do(request)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	response, decodeErr := DecodeResponse(answer.StatusCode, body)
	response.Header = answer.Header
	return response, cmp.Or(err, decodeErr)
}

// DecodeResponse decodes a response from its HTTP status and body.
func DecodeResponse(code int, body []byte) (*Response, error) {
	response := &Response{Code: code}
	if code != http.StatusOK {
		response.Text = string(bytes.TrimSpace(body))
		return response, nil
	}
	return response, cbor.Unmarshal(body, response)
}

// Result extracts the reply to the call with the given request ID from the response's certificate. If verify is set, it
// also checks the certificate's signature, which takes longer than the call itself.
func (r *Response) Result(id envelope.Hash, verify bool) ([]byte, error) {
	if r.Certificate == nil {
		return nil, fmt.Errorf("HTTP status %d: %s%s", r.Code, r.Text, r.RejectMessage)
	}
	tree, _, err := certificate.Decode(r.Certificate)
	if verify {
		tree, err = certificate.Verify(r.Certificate)
	}
	if err != nil {
		return nil, err
	}
	reply, replied := tree.Lookup("request_status", string(id[:]), "reply")
	if !replied {
		message, _ := tree.Lookup("request_status", string(id[:]), "reject_message")
		return nil, fmt.Errorf("the call has no reply: %s", message)
	}
	return reply, nil
}
