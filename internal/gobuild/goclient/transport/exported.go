package transport

import "context"

// A client does not get this file. With it, `cluster bench rounds` can make the calls of a generated client.

// Update does what the generated method of an update does. args and results are pointers.
func Update(ctx context.Context, c *Client, method string, args []any, results ...any) error {
	return c.update(ctx, method, args, results...)
}

// Query is like Update, for a query.
func Query(ctx context.Context, c *Client, method string, args []any, results ...any) error {
	return c.query(ctx, method, args, results...)
}
