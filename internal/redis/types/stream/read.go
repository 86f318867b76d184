package stream

import (
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// streamRead holds the arguments of XREAD and XREADGROUP.
type streamRead struct {
	readLimits
	group, consumer []byte
	noAck           bool
	// claims is set if the consumer also takes the pending entries that are idle for minIdle milliseconds.
	claims  bool
	minIdle int64
	// Block is the time to wait for entries in milliseconds; -1 means not to wait, 0 to wait without a limit.
	block     int64
	keys, ids [][]byte
}

// parseStreamRead parses the arguments, including the name. problem is the error text, or empty.
func parseStreamRead(f format.Number, args [][]byte) (o streamRead, problem string) {
	o.block = -1
	grouped := eval.EqualFold(args[0], "xreadgroup")
	for i := 1; i < len(args); i++ {
		more := len(args) - i - 1
		switch {
		case eval.EqualFold(args[i], "block") && more > 0:
			i++
			n, ok := resp.ParseInt(args[i])
			if !ok {
				return o, errTimeoutInteger
			}
			if n < 0 {
				return o, eval.ErrTimeoutNegative
			}
			o.block = n
		case eval.EqualFold(args[i], "count") && more > 0:
			i++
			n, ok := resp.ParseInt(args[i])
			if !ok {
				return o, eval.ErrNotInteger
			}
			o.count = max(n, 0)
		case (eval.EqualFold(args[i], "maxcount") || eval.EqualFold(args[i], "maxsize")) && more > 0 && f.Has(format.Commands6):
			problem = o.parseMax(args[i], args[i+1])
			if problem != "" {
				return o, problem
			}
			i++
		case eval.EqualFold(args[i], "streams") && more > 0:
			if more%2 != 0 {
				return o, "ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' must be specified."
			}
			o.keys, o.ids = args[i+1:i+1+more/2], args[i+1+more/2:]
			i = len(args)
		case eval.EqualFold(args[i], "group") && more >= 2:
			if !grouped {
				return o, "ERR The GROUP option is only supported by XREADGROUP. You called XREAD instead."
			}
			o.group, o.consumer = args[i+1], args[i+2]
			i += 2
		case eval.EqualFold(args[i], "noack"):
			if !grouped {
				return o, "ERR The NOACK option is only supported by XREADGROUP. You called XREAD instead."
			}
			o.noAck = true
		case eval.EqualFold(args[i], "claim") && more > 0 && f.Has(format.Streams3):
			if !grouped {
				return o, "ERR The CLAIM option is only supported by XREADGROUP. You called XREAD instead."
			}
			i++
			n, ok := resp.ParseInt(args[i])
			if !ok {
				return o, "ERR min-idle-time is not an integer or out of range"
			}
			if n < 0 {
				return o, "ERR min-idle-time must be a positive integer"
			}
			o.claims, o.minIdle = true, n
		default:
			return o, eval.ErrSyntax
		}
	}
	switch {
	case o.keys == nil:
		return o, eval.ErrSyntax
	case grouped && o.group == nil:
		return o, "ERR Missing GROUP option for XREADGROUP"
	case o.maxCount > 0 && o.maxCount < o.count:
		return o, "ERR MAXCOUNT must be greater than or equal to COUNT"
	}
	return o, ""
}

// evalXRead returns entries of streams. It does not wait for any.
func evalXRead(v eval.View, args [][]byte, out []byte) []byte {
	o, problem := parseStreamRead(v.Format(), args)
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	v.Hold(len(o.keys) * collection.OpenBytes)
	streams := make([]collection.Stream, len(o.keys))
	after := make([]collection.StreamID, len(o.keys))
	for i, key := range o.keys {
		var ok bool
		streams[i], _, ok = collection.OpenStream(v, key)
		if !ok {
			return resp.AppendError(out, eval.ErrWrongType)
		}
		streams[i].Keep()
		switch string(o.ids[i]) {
		case "$":
			after[i] = streams[i].Last
			continue
		case "+":
			if v.Format().Has(format.Commands2) {
				after[i] = beforeLastEntry(&streams[i])
				continue
			}
		case ">":
			return resp.AppendError(out, "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.")
		}
		after[i], _, ok = collection.ParseStreamID(o.ids[i], 0)
		if !ok {
			return resp.AppendError(out, errStreamID)
		}
	}
	r := streamReply{Collector: eval.Collect(v, out), readLimits: o.readLimits, view: v}
	for i := range streams {
		from, more := after[i].Next()
		if r.complete() || !more || streams[i].Length == 0 || streams[i].Last.Compare(after[i]) <= 0 {
			continue
		}
		r.begin(o.keys[i])
		streams[i].Range(from, collection.LastStreamID, func(id collection.StreamID, f collection.Fields) bool {
			return addEntry(&r.Collector, id, f) && r.takesMore()
		})
		r.endStream(false)
	}
	if r.Full && o.block < 0 && o.readLimits == (readLimits{}) && r.Limit > 0 { // this client may not read on
		return r.End(resp.AppendArray)
	}
	return r.end()
}

// streamReply builds the reply to XREAD: entries by stream. It ends early when it would become too long, as if COUNT were
// lower; consumers read on from the last ID.
type streamReply struct {
	eval.Collector
	readLimits
	view    eval.View
	streams int
	earlier int // number of entries in the streams before the present one
	at      int // begin of the present stream in out
	entries int // begin of its entries
}

// begin begins the entries of a stream.
func (r *streamReply) begin(key []byte) {
	r.at = len(r.Out)
	if !r.view.RESP3() {
		r.Out = resp.AppendArray(r.Out, 2)
	}
	r.Out = resp.AppendBulk(r.Out, key)
	r.entries = len(r.Out)
}

// endStream ends the entries of a stream. Without any, the stream is left out unless keep is set.
func (r *streamReply) endStream(keep bool) {
	if r.N == 0 && (!keep || r.Full) {
		r.Out = r.Out[:r.at]
		return
	}
	var space [32]byte
	r.Out = slices.Insert(r.Out, r.entries, resp.AppendArray(space[:0], r.N)...)
	r.streams++
	r.earlier, r.N = r.earlier+r.N, 0
}

func (r *streamReply) end() []byte {
	if r.streams == 0 && !r.Full {
		return eval.AppendNone(r.view, r.Out[:r.Start])
	}
	r.N, r.Full = r.streams, r.Full && r.streams == 0
	if r.view.RESP3() {
		return r.Collector.End(resp.AppendMap)
	}
	return r.Collector.End(resp.AppendArray)
}

func evalXReadGroup(v eval.View, args [][]byte, out []byte) []byte {
	o, problem := parseStreamRead(v.Format(), args)
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	after := make([]collection.StreamID, len(o.keys))
	for i, key := range o.keys {
		x, _, ok := collection.OpenStream(v, key)
		if !ok {
			return resp.AppendError(out, eval.ErrWrongType)
		}
		if _, found := x.Group(o.group); !found {
			return resp.AppendError(out, errNoKeyOrGroup(key, o.group)+" in XREADGROUP with GROUP option")
		}
		switch string(o.ids[i]) {
		case "$":
			return resp.AppendError(out, meaninglessID("$"))
		case "+":
			if v.Format().Has(format.Commands2) {
				return resp.AppendError(out, meaninglessID("+"))
			}
		case ">":
			after[i] = collection.LastStreamID
			continue
		}
		after[i], _, ok = collection.ParseStreamID(o.ids[i], 0)
		if !ok {
			return resp.AppendError(out, errStreamID)
		}
	}
	r := streamReply{Collector: eval.Collect(v, out), readLimits: o.readLimits, view: v}
	r.Reply = min(r.Reply, eval.MaxReply) // so the pending entries fit into the memory too, and a backlog is delivered in portions
	for i, key := range o.keys {
		if r.complete() {
			break
		}
		x, _, _ := collection.OpenStream(v, key) // again, because a stream may be named twice
		g, _ := x.Group(o.group)
		c, exists := g.Consumer(o.consumer)
		if !exists {
			v.Notify(eval.StreamEvent, "xgroup-createconsumer", key)
		}
		c.SeenAt = v.Now()
		r.begin(key)
		if after[i] == collection.LastStreamID {
			if !o.claims || r.claimIdle(&x, &g, &c, &o) {
				r.deliver(&x, &g, &c, &o)
			}
			r.endStream(false)
		} else {
			r.history(&x, &g, &c, after[i])
			r.endStream(true)
		}
		g.SaveConsumer(&c)
		g.Save()
		x.Save()
	}
	return r.end()
}

// meaninglessID returns the error text for an ID that only XREAD takes.
func meaninglessID(id string) string {
	return "ERR The " + id + " ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by specifying a " +
		"proper ID, or use the > ID to get new messages. The " + id + " ID would just return an empty result set."
}

// deliver adds the entries that the group has not delivered yet, and makes them pending.
func (r *streamReply) deliver(x *collection.Stream, g *collection.Group, c *collection.Consumer, o *streamRead) {
	from, more := g.Last.Next()
	if !more {
		return
	}
	var ids []collection.StreamID
	x.Range(from, collection.LastStreamID, func(id collection.StreamID, f collection.Fields) bool {
		if o.claims && !addClaimed(&r.Collector, id, f, 0, 0) || !o.claims && !addEntry(&r.Collector, id, f) {
			return false
		}
		ids = append(ids, id)
		return r.takesMore()
	})
	if len(ids) > 0 && !o.noAck {
		c.ActiveAt = r.view.Now()
	}
	exact := x.Format().Has(format.GroupLags)
	if exact && len(ids) > 0 {
		g.Read = readAfter(x, g, ids)
	}
	for _, id := range ids {
		switch {
		case exact:
		case g.Read >= 0 && !hasDeleted(x, id): // this overlooks trimmed entries
			g.Read++
		case x.Added > 0:
			g.Read = entriesUpTo(x, id)
		}
		g.Last = id
		if o.noAck {
			continue
		}
		before, found := g.Entry(id)
		p := collection.PendingEntry{ID: id, Consumer: c.Name, DeliveredAt: r.view.Now(), Deliveries: 1}
		if !found {
			g.SavePending(&p, nil)
			g.Pending++
			c.Pending++
			continue
		}
		// The entry is pending although the group had not delivered it: its last ID was set back.
		takeOver(g, c, &before)
		g.SavePending(&p, &before)
	}
}

// takeOver updates the numbers of pending entries when c gets an entry of another consumer. The caller saves c.
func takeOver(g *collection.Group, c *collection.Consumer, p *collection.PendingEntry) {
	if p.OwnedBy(c.Name) {
		return
	}
	c.Pending++
	if p.Released {
		return
	}
	if owner, ok := g.Consumer(p.Consumer); ok {
		owner.Pending--
		g.SaveConsumer(&owner)
	}
}

// history adds the pending entries of a consumer after an ID. A deleted entry has no fields.
func (r *streamReply) history(x *collection.Stream, g *collection.Group, c *collection.Consumer, after collection.StreamID) {
	from, _ := after.Next()
	var read []collection.PendingEntry
	g.ConsumerEntries(c.Name, from, collection.LastStreamID, func(p collection.PendingEntry) bool {
		f, found := x.Get(p.ID)
		if !found {
			r.Out = resp.AppendArray(r.Out, 2)
			r.Out = eval.AppendNone(r.view, appendID(r.Out, p.ID))
			r.N++
			return r.takesMore()
		}
		if !addEntry(&r.Collector, p.ID, f) {
			return false
		}
		read = append(read, p)
		return r.takesMore()
	})
	for i := range read {
		p := read[i]
		p.DeliveredAt = r.view.Now()
		countDelivery(r.view.Format(), &p)
		g.SavePending(&p, &read[i])
	}
}

func keysOfStreamRead(f format.Number, args [][]byte) ([][]byte, bool) {
	read, problem := parseStreamRead(f, args)
	return read.keys, problem == ""
}
