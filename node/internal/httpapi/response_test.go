package httpapi

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

// slowLink is a ResponseWriter that passes 5 000 bytes a second, until its deadline.
type slowLink struct {
	*httptest.ResponseRecorder
	deadline time.Time
}

func (l *slowLink) SetWriteDeadline(deadline time.Time) error {
	l.deadline = deadline
	return nil
}

func (l *slowLink) Write(p []byte) (int, error) {
	if time.Sleep(time.Duration(len(p)) * time.Second / 5000); time.Now().After(l.deadline) {
		return 0, os.ErrDeadlineExceeded
	}
	return l.ResponseRecorder.Write(p)
}

func TestALargeAnswerOutlastsTheWriteDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		link := &slowLink{ResponseRecorder: httptest.NewRecorder(), deadline: time.Now().Add(time.Minute)}
		answer := jsonAnswer{code: http.StatusOK, Result: bytes.Repeat([]byte("1"), 1<<20)}
		answer.write(link)
		if body := link.Body.Bytes(); !bytes.Contains(body, answer.Result) || !bytes.HasSuffix(body, []byte("}\n")) {
			t.Errorf("%d bytes have arrived", len(body))
		}
	})
}
