package policy

type Newest struct{ N int }
