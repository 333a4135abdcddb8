package httpapi

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strconv"

	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// A canister gives a body that does not fit into one reply in two ways: in chunks from a streaming callback, or in
// ranges, as responses with status 206. The node holds one reply at a time.

// respond sends the canister's response, whose first reply is first. It returns an error only if nothing was sent.
func (s *site) respond(w http.ResponseWriter, first page) error {
	r := s.request
	join := first.status == http.StatusPartialContent && (r.Method == http.MethodGet || r.Method == http.MethodHead) &&
		r.Header.Get("Range") == "" && r.Header.Get("If-Range") == ""
	file := joinedFile{to: w, headers: first.headers}
	if join {
		if err := file.begin(first); err != nil {
			return fmt.Errorf("canister %s: %w", s.name, err)
		}
	}
	for name, values := range first.headers {
		w.Header()[name] = append(w.Header()[name], values...)
	}
	if join {
		first.status = http.StatusOK
		w.Header().Del("Content-Range")
		w.Header().Set("Content-Length", strconv.FormatInt(file.part.total, 10))
	}
	markCalled(w, wire.CalledNow)
	w.WriteHeader(first.status)
	var err error
	switch {
	case r.Method == http.MethodHead:
		_, _ = w.Write(first.body) // net/http only derives headers from it
	case join:
		err = s.copyRanges(&file, first)
	default:
		err = s.copyBody(w, first)
	}
	if err != nil {
		if r.Context().Err() != context.Canceled {
			s.logger.Warn("a page was cut off", "canister", s.name, "path", r.URL.Path, "err", err)
		}
		// A client may repeat a GET whose connection closes before the first byte, and with it the canister's update.
		_ = http.NewResponseController(w).Flush()
		panic(http.ErrAbortHandler) // the response must not look complete
	}
	return nil
}

// copyBody writes the body of the response p, with the chunks of its streaming callback.
func (s *site) copyBody(w io.Writer, p page) error {
	for method := p.next; ; {
		if _, err := w.Write(p.body); err != nil || method == "" || p.token == nil {
			return ignoreBodyNotAllowed(err)
		}
		var err error
		if p, err = s.ask("query/"+url.PathEscape(method), p.token, true); err != nil {
			return err
		}
	}
}

// ignoreBodyNotAllowed drops the error for a body after a status such as 304, which has none.
func ignoreBodyNotAllowed(err error) error {
	if errors.Is(err, http.ErrBodyNotAllowed) {
		return nil
	}
	return err
}

// copyRanges writes the part p of the file, and asks for the rest until the file is complete.
func (s *site) copyRanges(file *joinedFile, p page) error {
	for {
		if err := s.copyBody(file, p); err != nil {
			return err
		}
		if file.at != file.part.end {
			return fmt.Errorf("the part that should end before byte %d ends before byte %d", file.part.end, file.at)
		}
		if file.written == file.part.total {
			return nil
		}
		s.request.Header.Set("Range", fmt.Sprintf("bytes=%d-", file.written))
		arg, err := s.argument()
		if err == nil {
			p, err = s.ask("query/http_request", arg, false)
		}
		if err == nil {
			err = file.begin(p)
		}
		if err != nil {
			return err
		}
	}
}

// byteRange is the value of a Content-Range header. end is exclusive.
type byteRange struct{ start, end, total int64 }

var contentRange = regexp.MustCompile(`^\s*bytes (\d{1,18})-(\d{1,18})/(\d{1,18})\s*$`)

func parseContentRange(text string) (byteRange, error) {
	var n [3]int64
	m := contentRange.FindStringSubmatch(text)
	for i := 1; i < len(m); i++ {
		n[i-1], _ = strconv.ParseInt(m[i], 10, 64) // 18 digits always fit
	}
	if m == nil || n[0] > n[1] || n[1] >= n[2] {
		return byteRange{}, fmt.Errorf("invalid Content-Range %.100q: want bytes FIRST-LAST/LENGTH", text)
	}
	return byteRange{n[0], n[1] + 1, n[2]}, nil
}

// joinedFile writes the parts of one file in order. Parts may overlap; each byte is written once.
type joinedFile struct {
	to      io.Writer
	headers http.Header // of the first part
	part    byteRange   // the current part
	at      int64       // the offset of the current part's next byte
	written int64
}

// begin checks that p is a part of the same file that continues it, and makes it the current part.
func (f *joinedFile) begin(p page) error {
	if p.status != http.StatusPartialContent || p.upgrade && f.written > 0 {
		return fmt.Errorf("the response for byte %d is no part: status %d, upgrade %t", f.written, p.status, p.upgrade)
	}
	part, err := parseContentRange(p.headers.Get("Content-Range"))
	switch {
	case err != nil:
		return err
	case part.start > f.written || part.end <= f.written:
		return fmt.Errorf("the part with bytes %d-%d lacks byte %d", part.start, part.end-1, f.written)
	case p.token == nil && int64(len(p.body)) != part.end-part.start:
		return fmt.Errorf("the part with bytes %d-%d has %d bytes", part.start, part.end-1, len(p.body))
	case f.written > 0 && part.total != f.part.total:
		return fmt.Errorf("the file's length changed from %d to %d", f.part.total, part.total)
	}
	for _, name := range []string{"ETag", "Last-Modified", "Content-Encoding"} {
		if was, is := f.headers.Get(name), p.headers.Get(name); was != "" && is != "" && was != is {
			return fmt.Errorf("the file's %s changed from %.100q to %.100q", name, was, is)
		}
	}
	f.part, f.at = part, part.start
	return nil
}

// Write takes the next bytes of the current part.
func (f *joinedFile) Write(b []byte) (int, error) {
	size := int64(len(b))
	if f.at+size > f.part.end {
		return 0, fmt.Errorf("the part with bytes %d-%d is longer than that", f.part.start, f.part.end-1)
	}
	n, err := f.to.Write(b[min(f.written-f.at, size):])
	f.at, f.written = f.at+size, f.written+int64(n)
	return len(b), err
}
