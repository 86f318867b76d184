package rdb

// Newer servers have types that Quord lacks. File reads them far enough to reach the next key:
//
//	23 path hash (Valkey)   count; for each path: text, count, a text for each field and each value
//	28 array                a count; 0, or 1 and an index; for each element its index, its kind and its value
//	33 compressed bitmap    its length, a text
//	34 set                  earliest expiry (8 bytes), a listpack as text, with the expiry or 0 after each member
//	35 set                  earliest expiry (8 bytes), count; for each member: 0 or 1 + time after the earliest expiry, text
//	36 rate limiter         a number
//
// The layouts from 33 on and that of 23 are those which RedisShake reads.
const (
	typePathHash      = 23
	typeArray         = 28
	typeBitmap        = 33
	typeSetPackExpiry = 34
	typeSetExpiring   = 35
	typeRateLimiter   = 36
)

// lackingType is a type whose keys File skips.
type lackingType struct {
	name string
	skip func(*reader)
}

// Redis and Valkey give the numbers above 21 different meanings.
var (
	lackingOfRedis = map[byte]lackingType{
		typeArray:       {"array", (*reader).skipArray},
		typeBitmap:      {"bitmap", func(r *reader) { r.number(); r.name() }},
		typeRateLimiter: {"gcra", func(r *reader) { r.number() }},
	}
	lackingOfValkey = map[byte]lackingType{typePathHash: {"path hash", (*reader).skipPathHash}}
)

func (r *reader) skipArray() {
	n := r.count(3)
	if r.number() == 1 {
		r.number()
	}
	for ; n > 0 && r.err == nil; n-- {
		r.left = maxStreamed
		r.number()
		switch r.number() {
		case 0, 3: // texts
			r.name()
		case 1, 2: // an integer, a double
			r.take(8)
		default:
			r.fail(ErrFormat)
		}
	}
}

func (r *reader) skipPathHash() {
	for paths := r.count(2); paths > 0 && r.err == nil; paths-- {
		r.name()
		for fields := r.count(2); fields > 0 && r.err == nil; fields-- {
			r.name()
			r.name()
			r.left = maxStreamed
		}
	}
}

// expiringMembers decodes a set whose members may expire, until yield returns false. at is 0 for a member that does not expire.
func (r *reader) expiringMembers(encoding byte, yield func(member []byte, at int64) bool) {
	var member, t text
	earliest := int64(r.uint64())
	if encoding == typeSetExpiring {
		for range r.count(2) {
			var at int64
			if after := int64(r.number()); after != 0 {
				at = earliest + after - 1
			}
			r.text(&member)
			if r.err != nil || !yield(member.bytes, at) {
				return
			}
		}
		return
	}
	p := newListpack(r.name())
	for p.read(&member) {
		if !p.read(&t) || !t.isNumber {
			r.fail(ErrFormat)
			return
		}
		if !yield(member.bytes, t.number) {
			return
		}
	}
	if p.bad {
		r.fail(ErrFormat)
	}
}
