package report

import (
	"context"
	"fmt"
	"strings"

	"github.com/quorddb/quord/internal/redis/resp"
)

// Execute executes QUORD.SLOWLOG [COUNT count] [SLOWEST] or QUORD.CLIENTS [COUNT count], and returns the report.
func (r *Reports) Execute(ctx context.Context, v Viewer, args [][]byte) (any, error) {
	o, isSlowlog := SlowlogOptions{Count: DefaultCount}, strings.EqualFold(string(args[0]), "quord.slowlog")
	for words := args[1:]; len(words) > 0; words = words[1:] {
		switch option := string(words[0]); {
		case strings.EqualFold(option, "slowest") && isSlowlog:
			o.Slowest = true
		case strings.EqualFold(option, "count") && len(words) > 1:
			n, isInt := resp.ParseInt(words[1])
			if !isInt || n < 1 || n > MaxCount {
				return nil, fmt.Errorf("COUNT %.40q: want 1 to %d", words[1], MaxCount)
			}
			o.Count, words = int(n), words[1:]
		case isSlowlog:
			return nil, fmt.Errorf("syntax error at %.40q: QUORD.SLOWLOG [COUNT count] [SLOWEST]", option)
		default:
			return nil, fmt.Errorf("syntax error at %.40q: QUORD.CLIENTS [COUNT count]", option)
		}
	}
	if isSlowlog {
		return r.Slowlog(ctx, v, o)
	}
	return r.Clients(ctx, v, o.Count)
}
