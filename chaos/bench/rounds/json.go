package rounds

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
)

// exchange holds the value of a request's body, and a pointer to that of its response.
type exchange struct{ in, out any }

// postJSON makes one request in JSON. Any status but 200 is an error.
func postJSON(ctx context.Context, client *http.Client, url string, x exchange) error {
	body, err := json.Marshal(x.in)
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return err
	}

	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if body, err = io.ReadAll(response.Body); err != nil {
		return err
	}

	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", response.Status, body)
	}
	return json.Unmarshal(body, x.out)
}
