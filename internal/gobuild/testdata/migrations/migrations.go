// Package migrations has the mistakes that can be made in declaring a migration.
package migrations

//lockstep:version 9
//lockstep:version 8 // want a second //lockstep:version
//lockstep:version zero // want want //lockstep:version NUMBER

type T struct{}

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

//lockstep:migrate 4 // want must be a method of \*T
func (*v1) elsewhere(*v1) error { return nil }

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
