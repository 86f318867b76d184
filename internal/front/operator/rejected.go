package operator

import (
	"context"
	"encoding/base64"
	"errors"
	"math"
	"slices"
	"unicode/utf8"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/fanout"
)

const usageHints = errSyntax + ": QUORD.HINTS <LIST | DROP> [tablet serial]"

// quordHints implements QUORD.HINTS. LIST returns the next page after a position. DROP removes a tablet's rejected hints up to a serial, or
// all of all tablets, and returns their number.
func (c call) quordHints(args [][]byte, out []byte) []byte {
	list := is(args[1], "list")
	if len(args) != 2 && len(args) != 4 || !list && !is(args[1], "drop") {
		return resp.AppendError(out, usageHints)
	}
	if err := c.cfg.Node.Format().Require(format.AlwaysWritable, "a list of hints"); err != nil {
		return resp.AppendError(out, "ERR "+err.Error())
	}
	tablets, serial := fanout.Tablets(c.cfg.NewHost().Slots()), int64(0)
	if len(args) == 4 {
		tablet, isTablet := resp.ParseInt(args[2])
		at := slices.IndexFunc(tablets, func(t slot.Range) bool { return int64(t.Tablet()) == tablet })
		var isSerial bool
		serial, isSerial = resp.ParseInt(args[3])
		if !isTablet || at < 0 || !isSerial || serial < 0 {
			return resp.AppendError(out, "ERR want the tablet and the serial of a hint from QUORD.HINTS LIST")
		}
		tablets = tablets[at:]
	}
	switch {
	case list:
		return withAdminTimeout(c, out, func(context.Context) (admin.RejectedHints, error) { return c.listRejected(tablets, uint64(serial)) })
	case len(args) == 4:
		return c.dropRejected(tablets[:1], uint64(serial), out)
	}
	return c.dropRejected(tablets, math.MaxInt64, out)
}

// askTablet sends a command without keys to the tablet with a first slot, which stays its first one in splits.
func (c call) askTablet(tablet uint32, write bool, cmd request.Command) (reply []byte, err error) {
	return fanout.Reply(fanout.AimOne(c.cfg.NewHost(), func(slots *slot.Map) *request.Request { return fanout.About(slots.Range(tablet), write, cmd) }))
}

// listRejected returns the first page that the tablets have. That of the first tablet begins after a serial.
func (c call) listRejected(tablets []slot.Range, after uint64) (admin.RejectedHints, error) {
	page := admin.RejectedHints{Hints: []admin.RejectedHint{}}
	for ; len(tablets) > 0 && len(page.Hints) == 0; tablets, after = tablets[1:], 0 {
		reply, err := c.askTablet(tablets[0].Tablet(), false, hint.ListRejected(after))
		if err != nil {
			return page, err
		}
		encoded, _, err := resp.BulkAt(reply)
		list, err2 := hint.DecodeRejections(encoded)
		if err := errors.Join(err, err2); err != nil {
			return page, err
		}
		for i := range list {
			page.Hints = append(page.Hints, describeRejection(tablets[0].Tablet(), &list[i]))
		}
	}
	return page, nil
}

func describeRejection(tablet uint32, j *hint.Rejection) admin.RejectedHint {
	args := j.Hint.Command.Args
	shown := admin.RejectedHint{
		Tablet: int64(tablet), Serial: int64(j.Serial), DB: int(j.Hint.Command.Database), Reason: j.Reason,
		Base64: slices.ContainsFunc(args, func(arg []byte) bool { return !utf8.Valid(arg) }),
		Origin: j.Stream.Origin.String(), TakenAt: j.Hint.Time, RejectedAt: j.Time,
	}
	for _, arg := range args {
		if shown.Base64 {
			arg = base64.StdEncoding.AppendEncode(nil, arg)
		}
		shown.Command = append(shown.Command, string(arg))
	}
	return shown
}

func (c call) dropRejected(tablets []slot.Range, last uint64, out []byte) []byte {
	var dropped int64
	for _, t := range tablets {
		reply, err := c.askTablet(t.Tablet(), true, hint.DropRejected(last))
		if err != nil {
			return c.AppendFailure(out, err)
		}
		n, _, err := resp.IntAt(reply)
		if err != nil {
			return c.AppendFailure(out, err)
		}
		dropped += n
	}
	return resp.AppendInt(out, dropped)
}
