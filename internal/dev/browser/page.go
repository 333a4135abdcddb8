package browser

import (
	"bufio"
	"encoding/json"
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"
)

// Page controls one page of headless Chromium, through the DevTools protocol on a pair of pipes.
type Page struct {
	t        *testing.T
	commands *os.File
	messages *bufio.Reader
	lastID   int
	session  string
}

// Command returns the command line of headless Chromium. It skips the test if none is installed.
func Command(t *testing.T) (browser string, args []string) {
	t.Helper()
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome"} {
		if path, err := exec.LookPath(name); err == nil && browser == "" {
			browser = path
		}
	}
	if browser == "" {
		t.Skip("no Chromium is installed")
	}
	// The rule about names keeps the browser from everything but this machine.
	args = []string{"--headless", "--disable-gpu", "--disable-quic", "--disable-background-networking",
		"--disable-component-update", "--disable-sync", "--no-first-run",
		"--user-data-dir=" + t.TempDir(),
		"--host-resolver-rules=MAP * ~NOTFOUND , EXCLUDE *.localhost , EXCLUDE 127.0.0.1"}
	if os.Getuid() == 0 {
		args = append(args, "--no-sandbox") // it does not start as root otherwise
	}
	return browser, args
}

// Open starts Chromium with an empty page and further flags. The test's end closes it.
func Open(t *testing.T, flags ...string) *Page {
	program, args := Command(t)
	commandsIn, commands, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	messages, messagesOut, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}

	command := exec.Command(program, slices.Concat(args, flags, []string{"--remote-debugging-pipe"})...)
	command.ExtraFiles = []*os.File{commandsIn, messagesOut}
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	commandsIn.Close()
	messagesOut.Close()
	t.Cleanup(func() {
		commands.Close() // that ends the browser
		_ = command.Wait()
		messages.Close()
	})

	p := &Page{t: t, commands: commands, messages: bufio.NewReader(messages)}
	var opened struct{ TargetID, SessionID string }
	p.Call("Target.createTarget", map[string]any{"url": "about:blank"}, &opened)
	p.Call("Target.attachToTarget", map[string]any{"targetId": opened.TargetID, "flatten": true}, &opened)
	p.session = opened.SessionID
	return p
}

// Call sends a command, and decodes its result into result unless that is nil.
func (p *Page) Call(method string, params map[string]any, result any) {
	p.t.Helper()
	p.lastID++
	request := map[string]any{"id": p.lastID, "method": method, "params": params}
	if p.session != "" {
		request["sessionId"] = p.session
	}
	text, _ := json.Marshal(request) // it has only plain values
	if _, err := p.commands.Write(append(text, 0)); err != nil {
		p.t.Fatal(err)
	}

	for {
		text, err := p.messages.ReadBytes(0)
		if err != nil {
			p.t.Fatalf("%s: %v", method, err)
		}
		var response struct {
			ID            int
			Result, Error json.RawMessage
		}
		if json.Unmarshal(text[:len(text)-1], &response) != nil || response.ID != p.lastID {
			continue // an event
		}
		if response.Error != nil || (result != nil && json.Unmarshal(response.Result, result) != nil) {
			p.t.Fatalf("%s: %s", method, text)
		}
		return
	}
}

// Evaluate returns the value of a script as a string, or its exception.
func (p *Page) Evaluate(script string) string {
	p.t.Helper()
	var response struct {
		Result struct{ Value, Description string }
	}
	p.Call("Runtime.evaluate", map[string]any{"expression": "String(eval(" + Quote(script) + "))"}, &response)
	return response.Result.Value + response.Result.Description
}

// Quote returns a text as a literal of JavaScript.
func Quote(text string) string {
	quoted, _ := json.Marshal(text) // a string always marshals
	return string(quoted)
}

// Await waits until a script has the given value.
func (p *Page) Await(script, want string) {
	p.t.Helper()
	for end := time.Now().Add(2 * time.Minute); p.Evaluate(script) != want; time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			p.t.Fatalf("%s is %q, want %q", script, p.Evaluate(script), want)
		}
	}
}
