package aggregate

import "fmt"

// The bounds of a plan.
const (
	maxSteps         = 64
	maxGroupKeys     = 64
	maxGroupReducers = 256 // of one GROUPBY
	maxSortKeys      = 8   // as in Redis

	// maxExpressionBytes bounds one expression, and maxOperands all expressions together. RedisVL's router sends a FILTER with five
	// operands for each of its routes.
	maxExpressionBytes = 256 << 10
	maxOperands        = 20_000
	// maxDepth bounds the nesting of an expression. A sequence such as a || b || c is not nested.
	maxDepth = 128
)

// The bounds of a run.
const (
	// maxWork bounds the work of a run to about ten seconds. The unit is one operand of an expression, one comparison of a sort, or
	// one value that a step handles. A million rows can have 268 each.
	maxWork = 1 << 28
	// bytesPerWork bytes of a string count as one unit of work.
	bytesPerWork = 16
	// lookupWork is the work of finding an entry in a large map.
	lookupWork = 8
	// maxRows replaces larger numbers of LIMIT and MAX, so that their sum cannot overflow. A run reaches maxWork before so many rows.
	maxRows = 2 * maxWork
)

const (
	// ErrNoRoom is returned when a run needs more memory than its room.
	ErrNoRoom = replyError("OOM the rows and groups of FT.AGGREGATE need more memory than a command may use")
	// ErrTooMuchWork is returned when a run needs more than its bound of work.
	ErrTooMuchWork = replyError("Too much work for one FT.AGGREGATE: match fewer documents, or use fewer steps")
)

// replyError is the whole text of an error reply. Like those of Redis's search, most have no code such as ERR.
type replyError string

func (e replyError) Error() string { return string(e) }

func errorf(format string, args ...any) error { return replyError(fmt.Sprintf(format, args...)) }

// budget counts the memory and the work of a run, and holds its first error. Once it has an error, every request fails, which ends all
// loops.
type budget struct {
	room, work int // the remaining bytes and units of work
	borrowed   int // the bytes of the strings and lists that were made for the current row
	err        error
	fast       *Powers // nil means the portable ones
}

// fail ends the run. It returns a missing value, for use as the result of an expression.
func (b *budget) fail(err error) Value {
	if b.err == nil {
		b.err = err
	}
	return Value{}
}

// spend counts work, and reports whether the run goes on.
func (b *budget) spend(work int) bool {
	b.work -= work
	if b.work < 0 {
		b.fail(ErrTooMuchWork)
	}
	return b.err == nil
}

// read is like spend for reading or copying a string.
func (b *budget) read(bytes int) bool { return b.spend(1 + bytes/bytesPerWork) }

// hold counts memory until its release, and the work of filling it. It reports whether the run goes on.
func (b *budget) hold(bytes int) bool {
	b.room -= bytes
	if b.room < 0 {
		b.fail(ErrNoRoom)
	}
	return b.read(bytes)
}

func (b *budget) release(bytes int) { b.room += bytes }

// borrow is like hold for memory that only the current row uses.
func (b *budget) borrow(bytes int) bool {
	b.borrowed += bytes
	return b.hold(bytes)
}

// endRow releases the borrowed memory.
func (b *budget) endRow() {
	b.release(b.borrowed)
	b.borrowed = 0
}
