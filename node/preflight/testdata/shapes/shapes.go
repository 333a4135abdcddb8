// Package shapes has states whose upgrades cost very different amounts of fuel for each byte.
package shapes

import (
	"bytes"
	"math/big"
	"strconv"
	"strings"
	"time"
)

type line struct {
	article  string
	quantity int
}

type order struct {
	customer, note string
	lines          []line
	total          *big.Int
	placed         time.Time
}

type node struct {
	next  *node
	value int
}

type point struct{ x, y, z int }

type Shapes struct {
	texts    map[string]string
	orders   map[int]*order
	list     *node
	counters map[int]int
	points   []point
	files    [][]byte
	values   map[string][]byte
}

func New() *Shapes {
	return &Shapes{texts: map[string]string{}, orders: map[int]*order{}, counters: map[int]int{},
		values: map[string][]byte{}}
}

// Fill adds n elements to one of the fields.
func (s *Shapes) Fill(field string, n int) {
	for i := range n {
		switch key := strconv.Itoa(i); field {
		case "texts":
			s.texts[key] = strings.Repeat("t", 256)
		case "orders":
			s.orders[i] = &order{customer: key, note: strings.Repeat("n", 200), total: big.NewInt(int64(i)),
				lines: []line{{key, 1}, {key, 2}}, placed: time.Now()}
		case "list":
			s.list = &node{s.list, i}
		case "counters":
			s.counters[i] = i
		case "points":
			s.points = append(s.points, point{i, i, i})
		case "values":
			s.values[key] = bytes.Repeat([]byte{1}, 256)
		case "files":
			s.files = append(s.files, bytes.Repeat([]byte{1}, 1<<20))
		}
	}
}
