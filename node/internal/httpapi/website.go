package httpapi

import (
	"bytes"
	"cmp"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/big"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

//go:embed website.did
var pageInterface string

var pageRequest = func() []*candid.Type {
	d, err := candid.Parse(pageInterface)
	if err != nil {
		panic(err) // the file is embedded
	}
	return d.Methods["http_request"].Args
}()

// Limits on the calls and the headers of a canister's response.
const (
	maxPageCalls   = 2 + 4096 // a query, an update, and further chunks or ranges
	maxPageHeaders = 1000
)

// headerQueryOnly is a request header that keeps a page request from being upgraded to the update http_request_update.
// The request then changes nothing, so a proxy may safely repeat it.
const headerQueryOnly = "Lockstep-Query-Only"

// refusals are the HTTP statuses from the /v1 API that are passed on to a browser unchanged. Each of them means that
// the call did not run.
var refusals = []int{http.StatusForbidden, http.StatusTooManyRequests, http.StatusServiceUnavailable}

// webPage serves a request to the web site of the named canister, by calling its http_request method through api, the
// handler of the /v1 API. If the canister asks for an upgrade, it then calls http_request_update.
func (s *Server) webPage(api http.Handler, name string, w http.ResponseWriter, r *http.Request) {
	body, release, err := s.body(w, r, fixedLimit(fsm.MaxArgBytes))
	if err != nil {
		s.failCall(w, err)
		return
	}
	defer release()
	queryOnly := r.Header.Get(headerQueryOnly) != ""
	r.Header.Del(headerQueryOnly)
	site := &site{api: api, name: name, request: r, body: body, logger: s.cfg.Logger}
	arg, err := site.argument()
	if err != nil {
		s.failCall(w, wire.BadRequest("request to canister %s: %w", name, err))
		return
	}
	page, err := site.ask("query/http_request", arg, false)
	outcome := wire.OutcomeRefused
	if err == nil && page.upgrade && queryOnly {
		w.Header().Set(headerQueryOnly, "upgrade")
		err = &wire.StatusError{Code: http.StatusPreconditionFailed, Err: errors.New("the canister asks for an update")}
	} else if err == nil && page.upgrade {
		outcome = wire.OutcomeUnknown
		page, err = site.ask("update/http_request_update", arg, false)
	}
	if _, denied := errors.AsType[*wire.StatusError](err); denied {
		s.failCall(w, err)
		return
	}
	if err == nil {
		err = site.respond(w, page)
	}
	if err != nil {
		s.fail(w, http.StatusBadGateway, &wire.OutcomeError{Outcome: outcome, Err: err})
	}
}

// argument returns the argument of http_request.
func (s *site) argument() ([]byte, error) {
	return candid.Encode(pageRequestText(s.request, s.body), pageRequest)
}

// pageRequestText returns the argument of http_request in Candid text.
func pageRequestText(r *http.Request, body []byte) string {
	var b strings.Builder
	fmt.Fprintf(&b, "(record { method = %s; url = %s; headers = vec {",
		candidText(r.Method), candidText(r.URL.RequestURI()))
	r.Header.Set("Host", r.Host)
	for _, name := range slices.Sorted(maps.Keys(r.Header)) {
		for _, value := range r.Header[name] {
			fmt.Fprintf(&b, " record { %s; %s };", candidText(strings.ToLower(name)), candidText(value))
		}
	}
	fmt.Fprintf(&b, " }; body = blob %s; certificate_version = opt 2 })", candid.Quote(body))
	return b.String()
}

// candidText quotes text for Candid, replacing invalid UTF-8.
func candidText(text string) string { return candid.Quote([]byte(strings.ToValidUTF8(text, "\uFFFD"))) }

// site serves one browser request to a canister's web site, by calling the canister through the /v1 API.
type site struct {
	api     http.Handler
	name    string
	request *http.Request
	body    []byte // of the request
	logger  *slog.Logger
	calls   int // made so far
}

// page is a canister's HTTP response, or one chunk of it. If next is not empty, calling that method with token returns
// the next chunk.
type page struct {
	status  int
	upgrade bool
	headers http.Header
	body    []byte
	next    string
	token   []byte
}

// ask makes one call to the canister, such as "query/http_request", and decodes the reply. The last argument is true if
// the call fetches a further chunk from a streaming callback. The call goes through the /v1 handler, so that a follower
// forwards it.
func (s *site) ask(call string, arg []byte, more bool) (page, error) {
	if s.calls++; s.calls > maxPageCalls {
		return page{}, fmt.Errorf("canister %s: the response needs more than %d calls", s.name, maxPageCalls)
	}
	path := "/v1/canisters/" + url.PathEscape(s.name) + "/" + call
	r, err := http.NewRequestWithContext(s.request.Context(), http.MethodPost, "http://"+hostBetweenNodes+path,
		bytes.NewReader(arg))
	if err != nil {
		return page{}, err
	}
	r.Header.Set(headerPage, "1")
	answer := &responseBuffer{header: http.Header{}}
	s.api.ServeHTTP(answer, r)
	var response struct {
		wire.Response
		Error string `json:"error"`
	}
	if err := json.Unmarshal(answer.body.Bytes(), &response); err != nil {
		return page{}, fmt.Errorf("canister %s: %w", s.name, err)
	}
	if slices.Contains(refusals, answer.code) {
		return page{}, &wire.StatusError{Code: answer.code, Err: errors.New(response.Error)}
	}
	if response.Status != fsm.StatusReplied {
		return page{}, fmt.Errorf("canister %s, %s: %s", s.name, call, cmp.Or(response.Error, response.Text))
	}
	p, err := readPage(response.Reply, more)
	if err != nil {
		return page{}, fmt.Errorf("canister %s, reply of %s: %w", s.name, call, err)
	}
	return p, nil
}

// responseBuffer is an http.ResponseWriter that records the response.
type responseBuffer struct {
	code   int
	header http.Header
	body   bytes.Buffer
}

func (k *responseBuffer) Header() http.Header { return k.header }

func (k *responseBuffer) WriteHeader(code int) { k.code = code }

func (k *responseBuffer) Write(b []byte) (int, error) { return k.body.Write(b) }

// recordReader reads the fields of a record, and stops at the first error.
type recordReader struct {
	record candid.Raw
	err    error
}

func (p *recordReader) read(name string, part func(candid.Raw) error) {
	if p.err != nil {
		return
	}
	field, err := p.record.Field(name)
	if err == nil {
		err = part(field)
	}
	if err != nil {
		p.err = fmt.Errorf("%s: %w", name, err)
	}
}

// readPage decodes the reply of http_request or, if the second argument is true, of the streaming callback.
func readPage(reply []byte, more bool) (page page, err error) {
	args, err := candid.Args(reply)
	if err == nil && len(args) != 1 {
		err = errors.New("it must be one record")
	}
	if err != nil {
		return page, err
	}
	p := recordReader{record: args[0]}
	p.read("body", func(f candid.Raw) (err error) { page.body, err = f.Blob(); return err })
	if more {
		p.read("token", page.readToken)
		return page, p.err
	}
	p.read("status_code", func(f candid.Raw) error {
		n, err := f.Nat()
		if err == nil && (n.Cmp(big.NewInt(200)) < 0 || n.Cmp(big.NewInt(599)) > 0) {
			err = fmt.Errorf("%v is not within 200 and 599", n)
		}
		if err == nil {
			page.status = int(n.Int64())
		}
		return err
	})
	p.read("headers", page.readHeaders)
	p.read("upgrade", func(f candid.Raw) error {
		value, given, err := f.Opt()
		if err == nil && given {
			page.upgrade, err = value.Bool()
		}
		return err
	})
	p.read("streaming_strategy", page.readStrategy)
	return page, p.err
}

func (p *page) readHeaders(f candid.Raw) error {
	p.headers = http.Header{}
	list, err := f.Vec(maxPageHeaders)
	for _, h := range list {
		var pair [2]string
		for i := range pair {
			item, itemErr := h.Item(uint32(i))
			if err = errors.Join(err, itemErr); err == nil {
				pair[i], err = item.Text()
			}
		}
		if err != nil {
			return err
		}
		// Drop the canister's headers for the body's length and encoding: net/http sets its own.
		if !slices.Contains(lengthHeaders, strings.ToLower(pair[0])) {
			p.headers.Add(pair[0], pair[1])
		}
	}
	return err
}

var lengthHeaders = []string{"content-length", "transfer-encoding", "connection"}

// readStrategy decodes f, the optional streaming strategy of a canister's HTTP response, into p.next and p.token. Its
// Candid type is variant { Callback : record { callback : func; token } }.
func (p *page) readStrategy(f candid.Raw) error {
	value, given, err := f.Opt()
	if err != nil || !given {
		return err
	}
	id, callback, err := value.Case()
	if err != nil || id != candid.Hash("Callback") {
		return cmp.Or(err, errors.New("must be Callback"))
	}
	inner := recordReader{record: callback}
	inner.read("callback", func(f candid.Raw) (err error) { _, p.next, err = f.Func(); return err })
	inner.read("token", p.readToken)
	return inner.err
}

func (p *page) readToken(f candid.Raw) error {
	value, given, err := f.Opt()
	if err == nil && given {
		p.token = value.Message()
	}
	return err
}
