package image

import (
	"reflect"

	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// A merge operator of Badger stores each operand as a version of its key, and a goroutine replaces the versions with
// their result from time to time. So the newest version may not be the key's value, and only the operator has the
// function that computes the value. A walk finds operators as it finds transactions.

// mergeOperator is a badger.MergeOperator.
type mergeOperator interface{ Get() ([]byte, error) }

func isMergeOperator(t reflect.Type) bool {
	return t.Name() == "MergeOperator" && library.OfMain(t.PkgPath()).Store == library.Badger
}

// splitMergeOperators divides the handles that transactionsOn has returned. It returns the merge operators by their
// keys, and the transactions and batches as writers.
func splitMergeOperators(handles []reflect.Value) (operators map[string]mergeOperator, writers []reflect.Value) {
	operators = map[string]mergeOperator{}
	for _, handle := range handles {
		if isMergeOperator(handle.Type().Elem()) {
			operators[string(handle.Elem().FieldByName("key").Bytes())] = handle.Interface().(mergeOperator)
		} else {
			writers = append(writers, handle)
		}
	}
	return operators, writers
}

// isOperand reports whether a badger.Item was written by a merge operator's Add. Badger has no method for that.
func isOperand(item reflect.Value) bool {
	const bitMergeEntry = 1 << 3 // in versions 1.6 to 4
	meta := item.Elem().FieldByName("meta")
	return meta.IsValid() && meta.Uint()&bitMergeEntry != 0
}

// unmergedImage returns the image of a value whose operator the machine's fields do not reach, and records it as
// unread.
func (w *walker) unmergedImage() *Image {
	if s := w.survey; s != nil {
		s.Store = true
		s.Skipped = append(s.Skipped, "the values of Badger's merge operators")
	}
	return newUnread("(operands of a merge)")
}
