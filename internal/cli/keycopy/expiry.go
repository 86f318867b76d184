package keycopy

import "context"

// Expiries are Unix times, so that neither the duration of a copy nor the age of a file extends the life of a key.

// ask is like r.Ask, but also answers PEXPIRETIME for a server before Redis 7, from PTTL and r.Now.
func (r *Reader) ask(ctx context.Context, commands [][]any) ([]any, error) {
	if r.noExpireTime {
		return r.askRelative(ctx, commands)
	}
	replies, err := r.Ask(ctx, commands)
	if err != nil {
		return nil, err
	}
	var again [][]any
	var at []int
	for i, command := range commands {
		if command[0] == "PEXPIRETIME" && isUnavailable(problem(replies[i])) && len(command[1].(string)) <= longName {
			again, at = append(again, command), append(at, i)
		}
	}
	if len(again) == 0 {
		return replies, nil
	}
	r.noExpireTime = true
	times, err := r.askRelative(ctx, again)
	for i := range times {
		replies[at[i]] = times[i]
	}
	return replies, err
}

// askRelative sends PTTL in place of PEXPIRETIME, and converts its replies.
func (r *Reader) askRelative(ctx context.Context, commands [][]any) ([]any, error) {
	sent := make([][]any, len(commands))
	for i, command := range commands {
		if sent[i] = command; command[0] == "PEXPIRETIME" {
			sent[i] = []any{"PTTL", command[1]}
		}
	}
	var now int64
	if r.Now != nil {
		now = r.Now() // before the request, so that a copy never expires later than its key
	}
	replies, err := r.Ask(ctx, sent)
	for i, reply := range replies {
		if ttl, ok := reply.(int64); ok && ttl >= 0 && commands[i][0] == "PEXPIRETIME" {
			replies[i] = now + ttl
		}
	}
	return replies, err
}

// isUnavailable reports whether an error may mean that the server lacks a command, or that the user may not call it.
func isUnavailable(err error) bool {
	return isRefusal(err) || codeOf(err) == "NOPERM"
}

// setExpiry sets the expiry from the reply to PEXPIRETIME. If the key is gone by now, its parts keep their expiry, so
// that they expire, too.
func (k *Key) setExpiry(reply any) {
	if at, ok := reply.(int64); ok && at >= -1 {
		k.ExpiresAt = 0
		if at >= 0 {
			k.ExpiresAt = max(at, 1)
		}
	}
}

// estimateError is the largest difference in milliseconds between two estimates of one expiry from PTTL.
const estimateError = 2000

// sameExpiry reports whether the expiries of a key on both servers are equal.
func (d *Differ) sameExpiry(a, b int64) bool {
	if d.From.noExpireTime || d.To.noExpireTime {
		return (a == 0) == (b == 0) && max(a-b, b-a) <= estimateError
	}
	return a == b
}
