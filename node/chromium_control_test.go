package node

import (
	"bufio"
	"encoding/json"
	"os"
	"os/exec"
	"testing"
	"time"
)

// browser controls one page of headless Chromium, through the DevTools protocol on a pair of pipes.
type browser struct {
	t        *testing.T
	commands *os.File
	messages *bufio.Reader
	lastID   int
	session  string
}

// openPage starts Chromium with an empty page. The test's end closes it.
func openPage(t *testing.T) *browser {
	program, args := chromium(t)
	commandsIn, commands, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	messages, messagesOut, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}

	command := exec.Command(program, append(args, "--remote-debugging-pipe")...)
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

	b := &browser{t: t, commands: commands, messages: bufio.NewReader(messages)}
	var opened struct{ TargetID, SessionID string }
	b.call("Target.createTarget", map[string]any{"url": "about:blank"}, &opened)
	b.call("Target.attachToTarget", map[string]any{"targetId": opened.TargetID, "flatten": true}, &opened)
	b.session = opened.SessionID
	return b
}

// call sends a command, and decodes its result into result unless that is nil.
func (b *browser) call(method string, params map[string]any, result any) {
	b.t.Helper()
	b.lastID++
	request := map[string]any{"id": b.lastID, "method": method, "params": params}
	if b.session != "" {
		request["sessionId"] = b.session
	}
	text, _ := json.Marshal(request) // it has only plain values
	if _, err := b.commands.Write(append(text, 0)); err != nil {
		b.t.Fatal(err)
	}

	for {
		text, err := b.messages.ReadBytes(0)
		if err != nil {
			b.t.Fatalf("%s: %v", method, err)
		}
		var response struct {
			ID            int
			Result, Error json.RawMessage
		}
		if json.Unmarshal(text[:len(text)-1], &response) != nil || response.ID != b.lastID {
			continue // an event
		}
		if response.Error != nil || (result != nil && json.Unmarshal(response.Result, result) != nil) {
			b.t.Fatalf("%s: %s", method, text)
		}
		return
	}
}

// evaluate returns the value of a script as a string, or its exception.
func (b *browser) evaluate(script string) string {
	b.t.Helper()
	var response struct {
		Result struct{ Value, Description string }
	}
	b.call("Runtime.evaluate", map[string]any{"expression": "String(eval(" + quoteJS(script) + "))"}, &response)
	return response.Result.Value + response.Result.Description
}

func quoteJS(text string) string {
	quoted, _ := json.Marshal(text) // a string always marshals
	return string(quoted)
}

// await waits until a script has the given value.
func (b *browser) await(script, want string) {
	b.t.Helper()
	for end := time.Now().Add(2 * time.Minute); b.evaluate(script) != want; time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			b.t.Fatalf("%s is %q, want %q", script, b.evaluate(script), want)
		}
	}
}
