package keycopy

import "context"

// Quord refuses a command if the reply would be too long. That happens when elements are larger than expected.

// askFewer returns the reply to f.read. While the server refuses the command, askFewer asks again for fewer elements.
func (r *Reader) askFewer(ctx context.Context, f *found, reply any) (any, error) {
	for {
		if err, ok := reply.(error); !ok || !isRefusal(err) || !f.fewer() {
			return reply, nil
		}
		replies, err := r.Ask(ctx, [][]any{f.read()})
		if err != nil {
			return nil, err
		}
		reply = replies[0]
	}
}

// fewer reduces the number of elements that are read next. It returns false if that is impossible.
func (f *found) fewer() bool {
	switch {
	case f.key.Type == String || f.key.IsPayload():
		return false
	case f.count > 1:
		f.count = tenth(f.count)
	case len(f.last) > 0: // elements of a list that are read again
		f.last = f.last[(len(f.last)+1)/2:]
	default:
		return false
	}
	return true
}

func tenth(n int) int { return max(n/10, 1) }

// tooLong reports whether a stream or a filter is larger than MEMORY USAGE has estimated, so that it has to be read in parts. It corrects f.bytes
// then. payload is the reply to DUMP.
func (f *found) tooLong(payload any) bool {
	switch payload := payload.(type) {
	case string:
		f.bytes = int64(len(payload))
	case error:
		if isRefusal(payload) {
			f.bytes = max(f.bytes, batchBytes+1)
		}
	}
	return f.bytes > batchBytes
}
