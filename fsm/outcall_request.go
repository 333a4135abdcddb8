package fsm

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/internal/text/frozen"
)

// Limits of an HTTP outcall, as on the Internet Computer. The size of a request or response is the length of its body
// plus that of its header names and values.
const (
	maxHTTPBytes       = 2_000_000
	maxURLBytes        = 8192
	maxHTTPHeaders     = 64
	maxHeaderTextBytes = 8 << 10 // length of one header name or value
	// MaxHTTPHeaderBytes bounds the names and values of all headers of a request or response.
	MaxHTTPHeaderBytes = 48 << 10
)

// HTTPHeader is a header of an outcall's request or response.
type HTTPHeader struct{ Name, Value string }

// HTTPRequest is the decoded and validated argument of the management canister's http_request.
type HTTPRequest struct {
	// Method is in upper case.
	Method, URL string
	Headers     []HTTPHeader
	Body        []byte
	// MaxResponseBytes bounds the size of the response, and the encoded result of the transform.
	MaxResponseBytes int
	// Replicated reports whether every replica sends the request and the responses must agree. If it is false, only one
	// replica sends it.
	Replicated bool

	// transforms reports whether the request names a transform function: a query method of the calling canister that is
	// applied to the response.
	transforms bool
	owner      []byte
	transform  string
	context    []byte
}

// HTTPResponse is a server's response to an outcall.
type HTTPResponse struct {
	Status  uint64
	Headers []HTTPHeader
	Body    []byte
}

// parseHTTPRequest decodes and validates the argument of http_request.
func parseHTTPRequest(arg candid.Raw) (*HTTPRequest, error) {
	r := newFieldReader(arg)
	h := &HTTPRequest{
		URL:     readField(r, "url", candid.Raw.Text),
		Method:  strings.ToUpper(readField(r, "method", caseOf("get", "head", "post", "put", "delete", "patch"))),
		Headers: readField(r, "headers", vectorOf(maxHTTPHeaders, parseHeader)),
	}
	h.Body, _ = readOption(r, "body", candid.Raw.Blob)
	replicated, given := readOption(r, "is_replicated", candid.Raw.Bool)
	h.Replicated = replicated || !given
	limit, given := readOption(r, "max_response_bytes", smallNat)
	if !given {
		limit = maxHTTPBytes
	}
	h.MaxResponseBytes = int(min(limit, maxHTTPBytes+1))
	var transform fieldReader
	if transform, h.transforms = readOption(r, "transform", r.nested); h.transforms {
		h.context = readField(transform, "context", candid.Raw.Blob)
		h.transform = readField(transform, "function", func(f candid.Raw) (method string, err error) {
			h.owner, method, err = f.Func()
			return method, err
		})
	}
	if *r.err != nil {
		return nil, *r.err
	}
	return h, h.validate()
}

func parseHeader(record candid.Raw) (HTTPHeader, error) {
	r := newFieldReader(record)
	h := HTTPHeader{readField(r, "name", candid.Raw.Text), readField(r, "value", candid.Raw.Text)}
	return h, *r.err
}

// smallNat decodes a nat. A number that exceeds 64 bits saturates.
func smallNat(value candid.Raw) (uint64, error) {
	n, err := value.Nat()
	if err != nil || !n.IsUint64() {
		return math.MaxUint64, err
	}
	return n.Uint64(), nil
}

// validate checks the request's limits. Its result is replicated, so it must not depend on the Go version. The syntax
// of the URL and headers is therefore checked later, by the replica that sends the request.
func (h *HTTPRequest) validate() error {
	size, err := headerBytes(h.Headers)
	switch {
	case err != nil:
		return err
	case len(h.URL) > maxURLBytes:
		return fmt.Errorf("the url has %d bytes, at most %d are allowed", len(h.URL), maxURLBytes)
	case size+len(h.Body) > maxHTTPBytes:
		return fmt.Errorf("the request has %d bytes, at most %d are allowed", size+len(h.Body), maxHTTPBytes)
	case h.MaxResponseBytes > maxHTTPBytes:
		return fmt.Errorf("max_response_bytes must not exceed %d", maxHTTPBytes)
	case h.Replicated && !slices.Contains([]string{"GET", "HEAD", "POST"}, h.Method):
		return fmt.Errorf("method %s needs is_replicated = false", h.Method)
	}
	return nil
}

// headerBytes returns the size of headers, and an error if they exceed a limit.
func headerBytes(headers []HTTPHeader) (size int, _ error) {
	for _, h := range headers {
		if size += len(h.Name) + len(h.Value); max(len(h.Name), len(h.Value)) > maxHeaderTextBytes {
			return 0, frozen.Errorf("header %.40q has a name or value of more than %d bytes", h.Name, maxHeaderTextBytes)
		}
	}
	switch {
	case len(headers) > maxHTTPHeaders:
		return 0, fmt.Errorf("there are %d headers, at most %d are allowed", len(headers), maxHTTPHeaders)
	case size > MaxHTTPHeaderBytes:
		return 0, fmt.Errorf("the headers have %d bytes, at most %d are allowed", size, MaxHTTPHeaderBytes)
	}
	return size, nil
}

// check returns an error if the response exceeds a limit.
func (p *HTTPResponse) check(maxBytes int) error {
	size, err := headerBytes(p.Headers)
	if err == nil && size+len(p.Body) > maxBytes {
		err = fmt.Errorf("headers and body exceed the size limit of %d bytes (max_response_bytes)", maxBytes)
	}
	return err
}

// parseHTTPResponse decodes a reply of http_request.
func parseHTTPResponse(reply []byte) (*HTTPResponse, error) {
	args, err := candid.Args(reply)
	r := newFieldReader(append(args, candid.Raw{})[0])
	p := &HTTPResponse{Status: readField(r, "status", smallNat), Body: readField(r, "body", candid.Raw.Blob),
		Headers: readField(r, "headers", vectorOf(maxHTTPBytes, parseHeader))}
	return p, cmp.Or(err, *r.err)
}

// httpResponseType and transformArgType are the Candid types of http_request's reply and of a transform function's
// argument. They are spelled out without named types, since encodeResponse does not resolve names.
var httpResponseType, transformArgType = func() (_, _ *candid.Type) {
	const response = "record { status : nat; headers : vec record { name : text; value : text }; body : blob }"
	const arg = "record { response : " + response + "; context : blob }"
	d := mustParseInterface("service : { f : (" + arg + ") -> (" + response + ") }")
	return d.Methods["f"].Results[0], d.Methods["f"].Args[0]
}()

// encodeResponse encodes the HTTP response p as a Candid message. t is either httpResponseType, for the response alone,
// or transformArgType, for the response together with the transform function's context. It writes the binary form
// directly, since going through Candid's text form would take several times as long for a large body.
func encodeResponse(t *candid.Type, p *HTTPResponse, context []byte) []byte {
	out := candid.Header([]*candid.Type{t})
	sized := func(b []byte) { out = append(binary.AppendUvarint(out, uint64(len(b))), b...) }
	var record func(*candid.Type, HTTPHeader)
	record = func(t *candid.Type, h HTTPHeader) {
		for _, f := range t.Fields {
			switch f.Name {
			case "response":
				record(f.Type, h)
			case "status":
				out = binary.AppendUvarint(out, p.Status)
			case "headers":
				out = binary.AppendUvarint(out, uint64(len(p.Headers)))
				for _, h := range p.Headers {
					record(f.Type.Elem, h)
				}
			default:
				sized(map[string][]byte{"context": context, "body": p.Body, "name": []byte(h.Name),
					"value": []byte(h.Value)}[f.Name])
			}
		}
	}
	record(t, HTTPHeader{})
	return out
}
