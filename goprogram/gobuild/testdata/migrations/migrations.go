// Package migrations has the mistakes that can be made in declaring a migration.
package migrations

//lockstep:version 9
//lockstep:version 8 // want a second //lockstep:version
//lockstep:version zero // want want //lockstep:version NUMBER

type T struct {
	parts []part
	level level
	box   box[int]
}

type part struct{}

type level int

type box[E any] struct{ value E }

type v1 struct{}

func New() *T { return nil }

func (*T) Put() {}

//lockstep:migrate 1 Job=v1
func (*T) Right(*v1) error { return nil }

//lockstep:migrate 1 // want a second migration from version 1
func (*T) twice(*v1) error { return nil }

//lockstep:migrate // want want //lockstep:migrate VERSION
func (*T) unnumbered(*v1) error { return nil }

//lockstep:migrate 2 // want must be func \(\*T\) byValue\(old \*OLD\) error
func (*T) byValue(v1) error { return nil }

//lockstep:migrate 3 // want must be func
func (*T) noError(*v1) {}

//lockstep:migrate 4 // want would never run, since the state holds no v1
func (*v1) elsewhere(*struct{}) error { return nil }

//lockstep:migrate 5 // want must be a method of \*T
func (T) onCopy(*v1) error { return nil }

//lockstep:migrate 6 // want needs a struct of its own
func (*T) same(*T) error { return nil }

//lockstep:migrate 7 Job Task=taskV7 // want (invalid "Job": want OLD=TYPE|does not declare taskV7)
func (*T) pairs(*v1) error { return nil }

//lockstep:migrate 9 // want would never run
func (*T) current(*v1) error { return nil }

//lockstep:migrate 10 // want directly above a method
func function(*v1) error { return nil }

//lockstep:migrate 1
func (*part) migrate(*struct{ name string }) error { return nil }

//lockstep:migrate 1 // want a second migration from version 1 for part
func (*part) twice(*v1) error { return nil }

//lockstep:migrate 2 // want must be func \(\*part\) notStruct
func (*part) notStruct(*level) error { return nil }

//lockstep:migrate 1 // want move it to the struct that holds the level
func (*level) migrate(*v1) error { return nil }

//lockstep:migrate 1 Job=part // want gives Job another type
func (*box[E]) migrate(*struct{ value []E }) error { return nil }
