package calls

import (
	"errors"
	"math/big"
	"net"
	"net/netip"
	"strconv"
	"strings"
)

// color is parsed with a table, and order with a function of this package.
type (
	color struct{ n int }
	order struct{ n int }
	host  struct{ netip.AddrPort }
)

var colors = map[string]int{"red": 1, "green": 2}

func (c color) MarshalText() ([]byte, error) { return nil, nil }
func (o order) MarshalText() ([]byte, error) { return nil, nil }

func (c *color) UnmarshalText(text []byte) error {
	if c.n = colors[string(text)]; c.n == 0 {
		return errors.New("unknown color")
	}
	return nil
}

func (o *order) UnmarshalText(text []byte) (err error) {
	o.n, err = parseOrder(string(text))
	return err
}

func parseOrder(text string) (int, error) {
	return strconv.Atoi(strings.TrimPrefix(text, "order-"))
}

func (s *state) Parse(color, order, []host, map[netip.Prefix]*big.Rat, net.IP, big.Int, *big.Float) {}
