package kv

// LengthReader is a Reader that may know the length of a plain value without reading the value. The owner of the store has told it which
// values are plain.
type LengthReader interface {
	// GetOrLength is like Get, but may return only the length of a plain value. length is 0 for all other results.
	GetOrLength(key []byte) (value []byte, length int, err error)
}

// GetOrLength calls that method of r if it has it, and otherwise Get.
func GetOrLength(r Reader, key []byte) (value []byte, length int, err error) {
	if l, ok := r.(LengthReader); ok {
		return l.GetOrLength(key)
	}
	value, err = r.Get(key)
	return value, 0, err
}
