package httpapi

import (
	"net/http"
	"testing"
)

func TestHelpListsRoutes(t *testing.T) {
	f := &fakeNode{id: "n1"}
	s := serve(t, f)
	line := "\n  open a session         curl -X POST http://" + s.Addr() + "/v1/sessions\n"
	handlerTest{"GET /help", http.StatusOK, line, ""}.check(t, s, f, nil)
}
