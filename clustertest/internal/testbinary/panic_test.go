package testbinary

import "testing"

func TestHandlersPanicIsTheTestsOwn(t *testing.T) {
	const root = "github.com/lockstep-raft/lockstep/"
	for frame, isOwn := range map[string]bool{
		root + "chaos/simhttp.(*Server).serve(0x1)":                    true,
		"created by " + root + "chaos/callstream.Split in goroutine 1": true,
		root + "chaos/sim.(*cluster).run(0x1)":                         false,
		root + "node/watch.(*Hub).run(0x1)":                            false,
	} {
		output := "panic: boom\n\ngoroutine 7 [running]:\nexample.com/app.handle()\n\tapp.go:1\n" + frame + "\n\tfile.go:2\n"
		if got := OwnPanic(output) != ""; got != isOwn {
			t.Errorf("below %s, the panic is the test's: %t", frame, got)
		}
	}
}
