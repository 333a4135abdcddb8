package goclient

import (
	"go/token"
	"strings"
	"unicode"
	"unicode/utf8"
)

// watch writes the method that watches a query. Its name gets a number if the program or the user has taken it.
func (g *generator) watch(query string, s signature) {
	name, answers := g.members.add("Watch"+query), s.locals.add("answers")
	g.printf("\n// %s yields the answer of %s, and then each new one. It may skip answers.\n", name, query)
	g.printf("// So a change that is undone may go unseen: a worker begins a new watch after each job.\n")
	g.printf("// It goes on after an error of the program. Any other error, such as the end of ctx, is the last.\n")
	g.printf("func (c *Client) %s(%s) (%s %s.Seq2[%s, error]) {\n", name, s.params, answers,
		g.scope.standard("iter"), answerType(s.results))
	g.printf("c.%s.Watch(ctx, %q, %s, %d, &%s)\n", g.field, query, s.args, len(s.results), answers)
	g.printf("return %s\n}\n", answers)
}

// answerType returns the type of a watch's answers: that of the only result, or else a struct of the results.
func answerType(results []result) string {
	if len(results) == 1 {
		return results[0].typ
	}

	var fields []string
	taken := names{}
	for _, r := range results {
		first, size := utf8.DecodeRuneInString(r.name)
		name := string(unicode.ToUpper(first)) + r.name[size:]
		if !token.IsExported(name) { // its script has no capitals
			name = "Result"
		}
		fields = append(fields, taken.add(name)+" "+r.typ)
	}
	return "struct{" + strings.Join(fields, "; ") + "}"
}
