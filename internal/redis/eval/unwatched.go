package eval

// Watcher is a View whose writes can be hidden from WATCH.
type Watcher interface {
	// SetWatched tells whether a Put of an existing key changes its View.Version. It does when a command begins.
	SetWatched(on bool)
}

// Unwatched returns an evaluation whose changes of existing keys WATCH does not notice. In Redis, these are the changes of consumer groups.
func Unwatched(evaluate Func) Func {
	return func(v View, args [][]byte, out []byte) []byte {
		if w, ok := v.(Watcher); ok {
			w.SetWatched(false)
			defer w.SetWatched(true)
		}
		return evaluate(v, args, out)
	}
}
