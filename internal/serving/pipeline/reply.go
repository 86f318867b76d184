package pipeline

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
)

// CrossSlot is the error for a command with keys in several tablets, in a cluster without a coordinator.
const CrossSlot = "CROSSSLOT Keys in request don't hash to the same slot"

// Divided reports whether a command has parts in several tablets.
func (p *Plan) Divided(c Call) bool { return p.calls[c].divided != nil || p.calls[c].spread }

// Answer returns a tablet's reply to a command as RESP3, without a copy. If value is not nil, the reply is that bulk
// string instead. Answer returns nil if the command still waits, has failed, or is divided.
func (p *Plan) Answer(c Call) (reply, value []byte) {
	k := &p.calls[c]
	if k.divided != nil || k.at >= len(k.run.answers) {
		return nil, nil
	}
	return k.run.answers[k.at], k.value()
}

// AppendReply appends the whole reply to a command that waits for no run, as RESP3.
func (p *Plan) AppendReply(out []byte, c Call) []byte {
	k := &p.calls[c]
	if k.divided != nil {
		if problem := k.divided.problem(); problem != "" {
			return p.AppendFailure(out, resp.AppendError(nil, problem))
		}
		return k.divided.merge(out)
	}
	reply, failure := k.reply()
	if failure != nil {
		return p.AppendFailure(out, resp.AppendError(nil, failure.Error()))
	}
	if value := k.value(); value != nil {
		return resp.AppendBulk(out, value)
	}
	return append(out, reply...)
}

// Gathered returns the size of the values that a divided MGET or transaction has received so far, in bytes. It is 0 for other commands.
func (p *Plan) Gathered(c Call) (size int) {
	if d := p.calls[c].divided; d != nil && d.split() == eval.Gather {
		for _, part := range d.parts {
			reply, _ := part.reply()
			size += len(reply)
		}
	}
	return size
}

// Drop forgets the long replies to a command, after the host has written them. It calls release for each.
func (p *Plan) Drop(c Call, release func(reply int, value []byte)) {
	k := &p.calls[c]
	if k.divided == nil {
		k.drop(release)
		return
	}
	k.divided.looks = nil // the host may have given the command up
	for _, part := range k.divided.parts {
		part.drop(release)
	}
}

func (p place) drop(release func(reply int, value []byte)) {
	r := p.run
	if value := p.value(); value != nil || p.at < len(r.answers) && len(r.answers[p.at]) > LongReply {
		release(len(r.answers[p.at]), value)
		r.answers[p.at] = nil
		if value != nil {
			r.values[p.at] = nil
		}
	}
}

// reply returns the reply to the command, or the failure of its run.
func (p place) reply() ([]byte, *request.Failure) {
	if p.at < len(p.run.answers) {
		return p.run.answers[p.at], nil
	}
	f := p.run.request.Failure
	if f != nil && f.Outcome.Uncertain() && p.run.encloses && isRead(p.command()) {
		return nil, errEnclosed
	}
	return nil, f
}

// value returns the bulk string that stands for the reply, or nil if the reply is complete.
func (p place) value() []byte {
	if p.at < len(p.run.values) {
		return p.run.values[p.at]
	}
	return nil
}

// merge appends the reply to the command, combined from the replies of its parts, which have all succeeded.
func (d *divided) merge(out []byte) []byte {
	switch d.split() {
	case eval.Sum:
		var sum int64
		for _, p := range d.parts {
			reply, _ := p.reply()
			n, _, err := resp.IntAt(reply)
			if err != nil {
				return AppendMalformed(out, reply)
			}
			sum += n
		}
		return resp.AppendInt(out, sum)
	case eval.Gather:
		return d.gather(out)
	default: // eval.All: every part replied OK
		return resp.AppendOK(out)
	}
}

// problem returns the text of the command's error, or "" if all parts have succeeded.
func (d *divided) problem() string {
	if d.looks != nil {
		if at := d.find(place.failed); at.run != nil {
			return at.run.request.Failure.Error()
		}
	}
	done, text := 0, ""
	short := "" // the reply of a part that stands on too few replicas
	uncertain := false
	for _, p := range d.parts {
		reply, failure := p.reply()
		switch {
		case failure != nil:
			uncertain = uncertain || failure.Outcome.Uncertain()
			if text == "" {
				text = failure.Error()
			}
		case isError(reply) && strings.HasPrefix(string(reply[1:]), request.NoQuorum.Word()):
			short = string(reply[1 : len(reply)-2])
			done++
		case isError(reply):
			if text == "" {
				text = string(reply[1:max(1, len(reply)-2)])
			}
		default:
			done++
		}
	}
	switch {
	case text == "":
		return short
	case d.cmd.Spec.IsWrite() && (done > 0 || uncertain):
		// The original error code may promise that nothing was applied, which would be wrong here.
		return fmt.Sprintf("%s the keys lie in %d tablets, of which %d have been written; the first of the others answered: %s",
			request.Unknown.Word(), len(d.parts), done, text)
	}
	return text
}

// gather reorders the elements of the parts' arrays by the keys of the command, or by the commands of the transaction.
func (d *divided) gather(out []byte) []byte {
	n, size := 0, 0
	for _, p := range d.parts {
		n += len(p.keys)
	}
	rest := make([][]byte, len(d.parts))
	partOf := make([]int32, n)
	for i, p := range d.parts {
		reply, _ := p.reply()
		count, elements, err := resp.Elements(reply)
		if err != nil || count != len(p.keys) {
			return AppendMalformed(out, reply)
		}
		rest[i] = elements
		size += len(reply)
		for _, key := range p.keys {
			partOf[key] = int32(i)
		}
	}
	start := len(out)
	out = resp.AppendArray(slices.Grow(out, size), n)
	for _, i := range partOf {
		size, err := resp.Len(rest[i])
		if err != nil {
			return AppendMalformed(out[:start], rest[i])
		}
		out, rest[i] = append(out, rest[i][:size]...), rest[i][size:]
	}
	return out
}

func isError(reply []byte) bool { return len(reply) > 0 && (reply[0] == '-' || reply[0] == '!') }

// AppendMalformed appends an internal error in place of a malformed reply of a tablet.
func AppendMalformed(out, reply []byte) []byte {
	return resp.AppendError(out, fmt.Sprintf("ERR internal error: a tablet answered %.64q", reply))
}
