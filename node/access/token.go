package access

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
)

// Role is the permission level of a token. The zero value allows nothing.
type Role string

// The roles. Each includes those before it.
const (
	// Read sees what programs answer and print, and the cluster's status.
	Read Role = "read"
	// Backup also sees raw memory and the Raft log, and with them every secret of a program.
	Backup Role = "backup"
	// Write also changes the state and the cluster.
	Write Role = "write"
)

var roles = []Role{Read, Backup, Write}

// Includes reports whether r allows everything that other allows. It is false if either is not a role.
func (r Role) Includes(other Role) bool {
	needed := slices.Index(roles, other)
	return needed >= 0 && slices.Index(roles, r) >= needed
}

const (
	// tokensHead starts the first line of a token list. Each further line is NAME ROLE SHA-256, or a comment that
	// starts with '#'. A new role needs no new version: a replica rejects a list with a role that it does not know,
	// and must still accept the lists that lack it.
	tokensHead    = "lockstep-tokens"
	tokensVersion = "1"
	// tokenPrefix starts every token, so that scanners for leaked secrets can recognise one. 130 random bits follow.
	tokenPrefix = "lockstep_"
)

type digest = [sha256.Size]byte

// Token is a replica's record of a token: its name, role and hash.
type Token struct {
	Name   string `json:"name"`
	Role   Role   `json:"role"`
	digest digest
}

func (t Token) validate() error {
	if !slices.Contains(roles, t.Role) {
		return fmt.Errorf("role %q must be %s, %s or %s", t.Role, Read, Backup, Write)
	}
	return validateName(t.Name)
}

func encodeTokens(tokens []Token) []byte {
	text := []byte(tokensHead + " " + tokensVersion + "\n# name, role, SHA-256 of the token\n")
	for _, t := range tokens {
		text = fmt.Appendf(text, "%s %s %x\n", t.Name, t.Role, t.digest)
	}
	return text
}

// parseTokens parses a token list. Its errors do not quote lines, which might contain a token by mistake.
func parseTokens(path, text string) ([]Token, error) {
	lines := strings.Split(text, "\n")
	switch head := strings.Fields(lines[0]); {
	case len(head) != 2 || head[0] != tokensHead:
		return nil, fmt.Errorf("%s is not a list of tokens: a replica needs the file named %s that cluster certs makes",
			path, TokensFile)
	case head[1] != tokensVersion:
		return nil, fmt.Errorf("%s has version %.8q, this program reads version %s", path, head[1], tokensVersion)
	}
	tokens := []Token{}
	for i, line := range lines[1:] {
		line, _, _ = strings.Cut(line, "#")
		fields := strings.Fields(line)
		if len(fields) == 0 {
			continue
		}
		t, ok := parseToken(fields)
		if !ok {
			return nil, fmt.Errorf("%s, line %d: expected a name, a role and 64 hexadecimal digits", path, i+2)
		}
		if slices.ContainsFunc(tokens, func(o Token) bool { return o.Name == t.Name || o.digest == t.digest }) {
			return nil, fmt.Errorf("%s, line %d: an earlier line has the same name or the same token", path, i+2)
		}
		tokens = append(tokens, t)
	}
	return tokens, nil
}

func parseToken(fields []string) (t Token, ok bool) {
	if len(fields) != 3 || len(fields[2]) != 2*len(t.digest) {
		return t, false
	}
	t.Name, t.Role = fields[0], Role(fields[1])
	_, err := hex.Decode(t.digest[:], []byte(fields[2]))
	return t, err == nil && t.validate() == nil
}

// Tokens lists the tokens that are valid.
func (a *Authority) Tokens() ([]Token, error) {
	text, err := readText(a.path(TokensFile))
	if err != nil {
		return nil, err
	}
	return parseTokens(a.path(TokensFile), string(text))
}

// writeTokens replaces the token list in each replica's folder, and then the authority's own. If it fails, the
// authority's list is unchanged, so the command can be repeated.
func (a *Authority) writeTokens(tokens []Token) error {
	members, err := a.Members()
	for _, m := range members {
		err = errors.Join(err, replace(a.path(m.ID, TokensFile), encodeTokens(tokens), public))
	}
	if err != nil {
		return err
	}
	return replace(a.path(TokensFile), encodeTokens(tokens), public)
}

// AddToken creates a token, adds it to all token lists, and returns the path of the file that holds it.
func (a *Authority) AddToken(name string, role Role) (path string, err error) {
	text := tokenPrefix + rand.Text()
	added := Token{name, role, sha256.Sum256([]byte(text))}
	tokens, err := a.Tokens()
	if err := errors.Join(added.validate(), err); err != nil {
		return "", err
	}
	if slices.ContainsFunc(tokens, func(t Token) bool { return t.Name == name }) {
		return "", fmt.Errorf("a token named %s exists: revoke it first, or choose another name", name)
	}
	path = a.path(name + tokenSuffix)
	if err := replace(path, []byte(text+"\n"), secret); err != nil {
		return "", err
	}
	return path, a.writeTokens(append(tokens, added))
}

// RevokeToken removes a token from all lists and deletes its file.
func (a *Authority) RevokeToken(name string) error {
	tokens, err := a.Tokens()
	if err != nil {
		return err
	}
	at := slices.IndexFunc(tokens, func(t Token) bool { return t.Name == name })
	if at < 0 {
		return fmt.Errorf("no token is named %q: cluster certs list shows their names", name)
	}
	if err := a.writeTokens(slices.Delete(tokens, at, at+1)); err != nil {
		return err
	}
	if err := os.Remove(a.path(name + tokenSuffix)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// ReadToken reads a client's token from its file.
func ReadToken(path string) (string, error) {
	text, err := readText(path)
	if err != nil {
		return "", err
	}
	words := strings.Fields(string(text))
	if len(words) != 1 {
		return "", fmt.Errorf("%s must hold one token and nothing else, as write%s does", path, tokenSuffix)
	}
	return words[0], nil
}
