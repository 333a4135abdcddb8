package app

// void goCallback(void);
// static inline void callGo(void) { goCallback(); }
import "C"

var callback func()

//export goCallback
func goCallback() { callback() }

func init() {
	throughC = func(f func()) {
		callback = f
		C.callGo()
	}
}
