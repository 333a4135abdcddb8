package derive

// The tests compile these types, and also read them with go/types. So this file has no imports.

type Left struct{ Shared, Tagged, Hidden, Own int }

type Right struct {
	Shared int
	Other  int `json:"Tagged"`
	*Tagged
}

type promoted struct{ Promoted string }

type Embedding struct {
	Left
	*Right
	promoted
	Hidden string
}

type Tagged struct {
	Skipped func() `json:"-"`
	//lint:ignore SA5008 encoding/json documents this spelling for a member named "-"
	Dash   bool  `json:"-,"`
	Count  *int8 `json:"count,string"`
	Left   `json:"left"`
	Hash   [2]byte
	Data   []byte
	Scores map[uint8]float64
	Next   *Tagged
	Free   any
}

type Plain struct {
	Names map[int][]string
	Next  *Plain
}

type ByStruct map[Left]int
