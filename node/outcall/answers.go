package outcall

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
)

// MaxFileBytes bounds a file of answers.
const MaxFileBytes = 16 << 20

// replicaMark is replaced by the replica's name in the headers and the body of an answer. It simulates a response that
// differs between replicas, as one with a date or a request ID does.
const replicaMark = "${replica}"

// Answers are canned responses to HTTP outcalls, read from a file. The first one that matches a request is used.
type Answers []answer

// answer is one JSON object of the file.
type answer struct {
	// URL and Method select the requests that get this answer. URL must equal the request's URL, or be a prefix of it
	// followed by *. An empty Method matches every method.
	URL    string `json:"url"`
	Method string `json:"method"`

	Status  uint64            `json:"status"`
	Headers map[string]string `json:"headers"`
	Body    string            `json:"body"`
	Base64  []byte            `json:"base64"`
	// Error, if not empty, makes the request fail with this text, as if the server were unreachable.
	Error string `json:"error"`
}

// ParseAnswers reads a sequence of JSON objects, usually one on each line.
func ParseAnswers(file []byte) (Answers, error) {
	if len(file) > MaxFileBytes {
		return nil, fmt.Errorf("the file is larger than %d MiB", MaxFileBytes>>20)
	}
	text, err := textfile.Decode(file)
	if err != nil {
		return nil, err
	}
	var all Answers
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	for {
		rest := bytes.TrimLeft(text[d.InputOffset():], " \t\r\n")
		if len(rest) == 0 {
			break
		}
		var a answer
		if err := d.Decode(&a); err != nil || a.validate() != nil {
			line := 1 + bytes.Count(text[:len(text)-len(rest)], []byte("\n"))
			return nil, fmt.Errorf("line %d: %w", line, cmp.Or(err, a.validate()))
		}
		all = append(all, a)
	}
	if all == nil {
		return nil, errors.New(`the file has no answer, such as {"url": "https://example.com/*", "body": "hello"}`)
	}
	return all, nil
}

func (a *answer) validate() error {
	methods := []string{"", "GET", "HEAD", "POST", "PUT", "DELETE", "PATCH"}
	switch {
	case a.URL == "":
		return errors.New(`"url" is missing; "*" matches all`)
	case !slices.Contains(methods, strings.ToUpper(a.Method)):
		return fmt.Errorf("invalid method %q: want one of%s", a.Method, strings.Join(methods, " "))
	case a.Status != 0 && (a.Status < 200 || a.Status > 599):
		return fmt.Errorf("invalid status %d: want 200 to 599", a.Status)
	case a.Body != "" && a.Base64 != nil:
		return errors.New(`"body" and "base64": choose one`)
	case a.Error != "" && (a.Status != 0 || a.Headers != nil || a.Body != "" || a.Base64 != nil):
		return errors.New(`an answer with "error" has no status, headers or body`)
	}
	return nil
}

// match returns the index of the first answer that matches h, or -1.
func (all Answers) match(h *fsm.HTTPRequest) int {
	return slices.IndexFunc(all, func(a answer) bool {
		prefix, open := strings.CutSuffix(a.URL, "*")
		return (a.URL == h.URL || open && strings.HasPrefix(h.URL, prefix)) &&
			(a.Method == "" || strings.EqualFold(a.Method, h.Method))
	})
}

// Alternatives returns the responders among which a search chooses for h. The first is Respond. The others use the
// later answers that have the same URL and method as the first match.
func (all Answers) Alternatives(h *fsm.HTTPRequest) []fsm.Responder {
	list, first := []fsm.Responder{all.Respond}, all.match(h)
	for i := first + 1; first >= 0 && i < len(all); i++ {
		if all[i].URL == all[first].URL && strings.EqualFold(all[i].Method, all[first].Method) {
			list = append(list, all[i:].Respond)
		}
	}
	return list
}

// Respond returns the first answer that matches h, as the named replica sees it. It refuses a request that has no
// answer.
func (all Answers) Respond(replica string, h *fsm.HTTPRequest) (*fsm.HTTPResponse, error) {
	if _, _, err := newRequest(context.Background(), h); err != nil {
		return nil, err
	}
	i := all.match(h)
	if i < 0 {
		return nil, refused("the file of --outcalls has no answer for %s %.200s", h.Method, h.URL)
	}
	a, header := &all[i], http.Header{}
	if a.Error != "" {
		return nil, errors.New(a.Error)
	}
	for _, name := range slices.Sorted(maps.Keys(a.Headers)) {
		header.Add(name, strings.ReplaceAll(a.Headers[name], replicaMark, replica))
	}
	response := &fsm.HTTPResponse{Status: cmp.Or(a.Status, http.StatusOK), Headers: sortHeaders(header)}
	if h.Method != http.MethodHead {
		response.Body = append([]byte(strings.ReplaceAll(a.Body, replicaMark, replica)), a.Base64...)
	}
	return response, nil
}
