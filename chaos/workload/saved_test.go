package workload

import (
	"encoding/binary"
	"strings"
	"testing"
	"unicode/utf16"
)

func inUTF16(text string, order binary.AppendByteOrder) string {
	var out []byte
	for _, u := range utf16.Encode([]rune(text)) {
		out = order.AppendUint16(out, u)
	}
	return string(out)
}

// forms are the encodings in which editors save a text.
func forms(text string) map[string]string {
	return map[string]string{
		"as it is": text, "byte-order mark": "\ufeff" + text,
		"Windows": strings.ReplaceAll(text, "\n", "\r\n"),
		"UTF-16":  inUTF16("\ufeff"+text, binary.LittleEndian), "UTF-16, big endian": inUTF16("\ufeff"+text, binary.BigEndian),
	}
}

// TestFilesAsPeopleSaveThem: a workload and a module mean the same in every form of text.
func TestFilesAsPeopleSaveThem(t *testing.T) {
	const lines = "# two\n{\"canister\":\"kv\",\"method\":\"put\",\"text\":\"ü😀\"}\n{\"canister\":\"kv\",\"method\":\"get\",\"text\":\"b\"}\n"
	for name, text := range forms(lines) {
		w, err := Parse(strings.NewReader(text), "w")
		if err != nil || w.Len() != 2 || string(w.Message(1, 0).Arg) != "ü😀" {
			t.Errorf("workload, %s: %v", name, err)
		}
	}
	clean, err := ParseModule("m", []byte("(module ;; a comment\n (func (export \"canister_update put\")))"))
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range forms("(module ;; a comment\n (func (export \"canister_update put\")))") {
		if m, err := ParseModule("m", []byte(text)); err != nil || m.Hash != clean.Hash {
			t.Errorf("module, %s: %v", name, err)
		}
	}
}

// TestHalfACharacterIsRefused: JSON can encode an unpaired UTF-16 surrogate, which is not a character.
func TestHalfACharacterIsRefused(t *testing.T) {
	for text, ok := range map[string]bool{`\ud83d`: false, `\ude00`: false, `\ud83dx`: false, `\ud83d\ude00`: true, `\\ud83d`: true, `\u00fc`: true} {
		_, err := Parse(strings.NewReader(`{"canister":"kv","method":"put","text":"`+text+`"}`), "w")
		if (err == nil) != ok || err != nil && !strings.Contains(err.Error(), "invalid surrogate pair") {
			t.Errorf("%s: %v", text, err)
		}
	}
}
