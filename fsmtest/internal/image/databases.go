package image

import "reflect"

// memDBImage captures the contents of a go-memdb database, which has a radix tree for each index of each table. It uses
// a single read transaction.
func memDBImage(w *walker, v reflect.Value) *Image {
	txn := v.Addr().MethodByName("Txn").Call([]reflect.Value{reflect.ValueOf(false)})[0]
	return w.walk(open(txn.Elem().FieldByName("rootTxn")))
}

// closedImage stands for a closed database, which differs from any open database.
var closedImage = NewLeaf(Leaf, "a closed database", false)

// boltImage captures the contents of a bbolt database's buckets, ignoring page layout. It uses reflection to avoid
// importing bbolt.
func boltImage(w *walker, v reflect.Value) *Image {
	w.survey.recordRead()

	out := closedImage
	view := v.Addr().MethodByName("View")
	view.Call([]reflect.Value{makeCallback(view.Type().In(0), func(tx []reflect.Value) { out = w.buckets(tx[0]) })})
	return out
}

// buckets returns the image of the top-level buckets in a transaction of bbolt.
func (w *walker) buckets(tx reflect.Value) *Image {
	var buckets []Part
	each := tx.MethodByName("ForEach")
	each.Call([]reflect.Value{makeCallback(each.Type().In(0), func(args []reflect.Value) {
		buckets = append(buckets, Part{bytesName(args[0].Bytes()), w.bucket(args[1])})
	})})
	return join(Table, buckets)
}

// bucket returns the image of a bucket of bbolt, with all nested buckets.
func (w *walker) bucket(in reflect.Value) *Image {
	var parts []Part
	if b, ok := in.Interface().(interface{ Sequence() uint64 }); ok && b.Sequence() > 0 {
		parts = append(parts, Part{".Sequence()", w.walkCopy(reflect.ValueOf(b.Sequence()))})
	}

	type bucket interface {
		ForEach(func(key, value []byte) error) error
	}
	_ = in.Interface().(bucket).ForEach(func(key, value []byte) error { // it fails only if the callback does
		if value == nil { // a bucket, or an empty value that is not yet committed
			if nested := in.MethodByName("Bucket").Call([]reflect.Value{reflect.ValueOf(key)})[0]; !nested.IsNil() {
				parts = append(parts, Part{bytesName(key), w.bucket(nested)})
				return nil
			}
		}
		parts = append(parts, Part{bytesName(key), NewLeaf(Quoted, string(value), false)})
		return nil
	})
	return join(Table, parts)
}

// makeCallback returns a function value of type t that passes its arguments to f and returns a nil error.
func makeCallback(t reflect.Type, f func([]reflect.Value)) reflect.Value {
	return reflect.MakeFunc(t, func(args []reflect.Value) []reflect.Value {
		f(args)
		return []reflect.Value{reflect.Zero(t.Out(0))}
	})
}
