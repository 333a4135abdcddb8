package wire

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"sync/atomic"

	"github.com/lockstep-raft/lockstep/node/access"
)

// httpsTransport sends every request with TLS, whatever the scheme of its URL. So no caller can forget TLS or the
// token.
type httpsTransport struct {
	*http.Transport
	authorization []string // nil without a token
}

// SecureClient makes a client use TLS and a token, and returns its transport for further configuration.
func SecureClient(client *http.Client, token string) *http.Transport {
	t := &httpsTransport{Transport: client.Transport.(*http.Transport)}
	if token != "" {
		t.authorization = []string{"Bearer " + token}
	}
	client.Transport = t
	// A redirect would leak the token.
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return t.Transport
}

// RoundTrip implements http.RoundTripper, which must not change its request.
func (t *httpsTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	request, address := *r, *r.URL
	request.URL, address.Scheme = &address, "https"
	if t.authorization != nil {
		request.Header = maps.Clone(r.Header)
		request.Header["Authorization"] = t.authorization
	}
	response, err := t.Transport.RoundTrip(&request)
	return response, access.Explain(err)
}

// SendRequest calls client.Do. If the client uses TLS (see SecureClient), the URL is removed from errors, because it
// says http although the request used https.
func SendRequest(client *http.Client, r *http.Request) (*http.Response, error) {
	response, err := client.Do(r)
	if failed, ok := errors.AsType[*url.Error](err); ok {
		if _, secured := client.Transport.(*httpsTransport); secured {
			err = failed.Err
		}
	}
	return response, err
}

// Exchange sends a request and reads the whole response. An error is marked as [Refused] if nothing was sent, and as
// [Unknown] otherwise.
func Exchange(client *http.Client, r *http.Request) (code int, answer []byte, err error) {
	response, answer, err := ReadResponse(client, r)
	if err != nil {
		return 0, nil, err
	}
	return response.StatusCode, answer, nil
}

// ReadResponse is like [Exchange], for callers that need the headers too. The response's body is closed.
func ReadResponse(client *http.Client, r *http.Request) (response *http.Response, answer []byte, err error) {
	var sent atomic.Bool
	trace := &httptrace.ClientTrace{
		WroteHeaders: func() { sent.Store(true) }, WroteRequest: func(httptrace.WroteRequestInfo) { sent.Store(true) },
	}
	response, err = SendRequest(client, r.WithContext(httptrace.WithClientTrace(r.Context(), trace)))
	if err != nil {
		if sent.Load() {
			return nil, nil, Unknown(err)
		}
		return nil, nil, Refused(err)
	}
	defer response.Body.Close()
	answer, err = io.ReadAll(io.LimitReader(response.Body, MaxAnswerBytes+1))
	switch {
	case err != nil:
		return nil, nil, Unknown(fmt.Errorf("read answer: %w", err))
	case len(answer) > MaxAnswerBytes:
		return nil, nil, Unknown(errors.New("answer is too long"))
	}
	return response, answer, nil
}
