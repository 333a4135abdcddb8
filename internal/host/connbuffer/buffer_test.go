package connbuffer

import (
	"io"
	"testing"
	"testing/synctest"
)

func TestWritesLeaveTogetherAndOutlastClose(t *testing.T) {
	b := New()
	if !b.Offer([]byte("a")) || !b.Offer([]byte("b")) || b.Close() != nil || b.Offer([]byte("c")) {
		t.Fatal("an open box must take bytes, and a closed one must not")
	}
	got := make([]byte, 9)
	n, _ := b.Read(got)
	if _, err := b.Read(got); string(got[:n]) != "ab" || err != io.EOF {
		t.Errorf("%q, then %v", got[:n], err)
	}
}

func TestFullBoxHoldsWritersBack(t *testing.T) {
	for want, free := range map[error]func(*Buffer){nil: func(b *Buffer) { _, _ = b.Read([]byte{0}) }, io.ErrClosedPipe: func(b *Buffer) { _ = b.Close() }} {
		synctest.Test(t, func(t *testing.T) {
			b, ended := New(), make(chan error, 1)
			b.Offer(make([]byte, fullBytes))
			go func() {
				_, err := b.Write([]byte("x"))
				ended <- err
			}()
			if synctest.Wait(); len(ended) > 0 || b.Offer([]byte("y")) {
				t.Fatal("a full box took more")
			}
			if free(b); <-ended != want {
				t.Errorf("the writer did not end with %v", want)
			}
		})
	}
}
