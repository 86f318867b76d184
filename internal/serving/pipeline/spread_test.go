package pipeline

import (
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/redis/request"
)

// Reads share a Spread request only while no other command needs an order with them.
func TestOnlyAPlanOfLikeReadsIsSpread(t *testing.T) {
	c, run, _, _ := withFloors()
	c.spreads = true
	want(t, "replies", run("MGET @0 @1; MGET @1"), "*2 $1 0 $1 0", "*1 $1 0")
	want(t, "requests", c.sent, "0: mget mget")
	want(t, "replies", run("MGET @0 @1; MGET @1; SET @1 1"), "*2 $1 0 $1 0", "*1 $1 0", "+OK")
	want(t, "requests before a write", c.sent, firstLook+" mget", "1: set")
	want(t, "replies after a write", run("SET @1 2; MGET @0 @1"), "+OK", "*2 $1 0 $1 2")

	c.single = true // as if the memory for replies were short
	c.before = func(q *request.Request) *request.Failure {
		if q.Spread && len(q.Commands) < 3 {
			return KeysChange
		}
		return nil
	}
	want(t, "replies if the rest is refused", run("EXISTS @0 @1; EXISTS @1; EXISTS @0 @1 @0"), ":2", ":1", ":3")
}

// A connection whose values are always too long must not pay a further round trip for each MGET.
func TestRefusalsMakeSpreadRequestsRare(t *testing.T) {
	c, run, _, _ := withFloors()
	c.spreads = true
	var tried []int
	for i := 1; i <= 768; i++ {
		c.before = func(q *request.Request) *request.Failure {
			if !q.Spread {
				return nil
			}
			tried = append(tried, i)
			return &request.Failure{Outcome: request.Busy}
		}
		want(t, "replies", run("MGET @0 @1"), "*2 $1 0 $1 0")
	}
	if !slices.Equal(tried, []int{1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 768}) {
		t.Errorf("these plans have tried: %v", tried)
	}
}
