package stream

import (
	"fmt"
	"math"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

const errGroupKey = "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM option to create an empty stream automatically."

func errNoGroup(key, group []byte) string {
	return fmt.Sprintf("NOGROUP No such consumer group '%s' for key name '%s'", group, key)
}

func errNoKeyOrGroup(key, group []byte) string {
	return fmt.Sprintf("NOGROUP No such key '%s' or consumer group '%s'", key, group)
}

// groupOptions holds the options of XGROUP CREATE and SETID.
type groupOptions struct {
	create bool
	read   int64
	// repeated is an error text if there are options twice. Redis finds that out after it has looked for the stream.
	repeated string
}

func parseGroupOptions(args [][]byte, isCreate bool) (o groupOptions, problem string) {
	o.read = -1
	words, most := args[5:], 2
	if isCreate {
		most = 3
	}
	errWords := fmt.Sprintf("ERR unknown subcommand or wrong number of arguments for '%s'. Try XGROUP HELP.", args[1])
	if len(words) > most {
		o.repeated = errWords
	}
	for i := 0; i < len(words); i++ {
		switch {
		case isCreate && eval.EqualFold(words[i], "mkstream"):
			o.create = true
		case eval.EqualFold(words[i], "entriesread") && i+1 < len(words):
			i++
			n, ok := resp.ParseInt(words[i])
			if !ok {
				return o, eval.ErrNotInteger
			}
			if n < -1 {
				return o, "ERR value for ENTRIESREAD must be positive or -1"
			}
			o.read = n
		default:
			return o, errWords
		}
	}
	return o, ""
}

// parseLastID parses the ID up to which a group has read, which may be $.
func parseLastID(x *collection.Stream, b []byte) (id collection.StreamID, ok bool) {
	if string(b) == "$" {
		return x.Last, true
	}
	id, _, ok = collection.ParseStreamID(b, 0)
	return id, ok
}

func evalXGroupCreate(v eval.View, args [][]byte, out []byte) []byte {
	o, problem := parseGroupOptions(args, true)
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	x, found, ok := collection.OpenStream(v, args[2])
	switch {
	case !ok:
		return resp.AppendError(out, eval.ErrWrongType)
	case !found && !o.create:
		return resp.AppendError(out, errGroupKey)
	case o.repeated != "":
		return resp.AppendError(out, o.repeated)
	}
	last, ok := parseLastID(&x, args[4])
	if !ok {
		return resp.AppendError(out, errStreamID)
	}
	x.Create()
	if _, exists := x.Group(args[3]); exists {
		return resp.AppendError(out, "BUSYGROUP Consumer Group name already exists")
	}
	x.CreateGroup(args[3], last, o.read)
	x.Save()
	v.Notify(eval.StreamEvent, "xgroup-create", args[2])
	return resp.AppendOK(out)
}

// openGroup opens a stream and its group for a subcommand of XGROUP.
func openGroup(v eval.View, args [][]byte) (x *collection.Stream, g collection.Group, problem string) {
	opened, found, ok := collection.OpenStream(v, args[2])
	switch {
	case !ok:
		return nil, g, eval.ErrWrongType
	case !found:
		return nil, g, errGroupKey
	}
	g, found = opened.Group(args[3])
	if !found {
		return nil, g, errNoGroup(args[2], args[3])
	}
	return &opened, g, ""
}

func evalXGroupSetID(v eval.View, args [][]byte, out []byte) []byte {
	o, problem := parseGroupOptions(args, false)
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	x, g, problem := openGroup(v, args)
	if problem == "" {
		problem = o.repeated
	}
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	last, ok := parseLastID(x, args[4])
	if !ok && v.Format().Has(format.Commands2) {
		last, ok = extremeID(args[4])
	}
	if !ok {
		return resp.AppendError(out, errStreamID)
	}
	g.Last, g.Read = last, o.read
	g.Save()
	x.Save()
	v.Notify(eval.StreamEvent, "xgroup-setid", args[2])
	return resp.AppendOK(out)
}

func evalXGroupDestroy(v eval.View, args [][]byte, out []byte) []byte {
	x, g, problem := openGroup(v, args)
	switch {
	case problem == eval.ErrWrongType || problem == errGroupKey:
		return resp.AppendError(out, problem)
	case problem != "":
		return resp.AppendInt(out, 0)
	}
	g.Destroy()
	x.Save()
	v.Notify(eval.StreamEvent, "xgroup-destroy", args[2])
	return resp.AppendInt(out, 1)
}

func evalXGroupCreateConsumer(v eval.View, args [][]byte, out []byte) []byte {
	x, g, problem := openGroup(v, args)
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	c, exists := g.Consumer(args[4])
	if exists {
		return resp.AppendInt(out, 0)
	}
	c.SeenAt = v.Now()
	g.SaveConsumer(&c)
	x.Save()
	v.Notify(eval.StreamEvent, "xgroup-createconsumer", args[2])
	return resp.AppendInt(out, 1)
}

func evalXGroupDelConsumer(v eval.View, args [][]byte, out []byte) []byte {
	x, g, problem := openGroup(v, args)
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	c, exists := g.Consumer(args[4])
	if !exists {
		return resp.AppendInt(out, 0)
	}
	dropped := g.DeleteConsumer(&c)
	g.Save()
	x.Save()
	v.Notify(eval.StreamEvent, "xgroup-delconsumer", args[2])
	return resp.AppendInt(out, int64(dropped))
}

func evalXAck(v eval.View, args [][]byte, out []byte) []byte {
	x, found, ok := collection.OpenStream(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	g, found2 := x.Group(args[2])
	if !found || !found2 {
		return resp.AppendInt(out, 0)
	}
	ids, ok := parseIDs(args[3:])
	if !ok {
		return resp.AppendError(out, errStreamID)
	}
	acknowledged := int64(0)
	for _, id := range ids {
		if g.Acknowledge(id) {
			acknowledged++
		}
	}
	if acknowledged > 0 {
		g.Save()
		x.Save()
	}
	return resp.AppendInt(out, acknowledged)
}

func evalXPending(v eval.View, args [][]byte, out []byte) []byte {
	words, idle := args[3:], int64(0)
	if len(args) != 3 && (len(args) < 6 || len(args) > 9) {
		return resp.AppendError(out, eval.ErrSyntax)
	}
	if len(words) > 0 && eval.EqualFold(words[0], "idle") {
		var ok bool
		idle, ok = resp.ParseInt(words[1])
		if !ok {
			return resp.AppendError(out, eval.ErrNotInteger)
		}
		words = words[2:]
		if len(words) < 3 {
			return resp.AppendError(out, eval.ErrSyntax)
		}
	}
	var first, last collection.StreamID
	var count int64
	if len(words) > 0 {
		var ok bool
		count, ok = resp.ParseInt(words[2])
		if !ok {
			return resp.AppendError(out, eval.ErrNotInteger)
		}
		var problem string
		first, last, problem = parseInterval(words[0], words[1])
		if problem != "" {
			return resp.AppendError(out, problem)
		}
	}
	x, _, ok := collection.OpenStream(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	g, found := x.Group(args[2])
	if !found {
		return resp.AppendError(out, errNoKeyOrGroup(args[1], args[2]))
	}
	if len(words) == 0 {
		return appendPendingSummary(v, &g, out)
	}
	c := eval.Collect(v, out)
	visit := func(p collection.PendingEntry) bool {
		if !p.IdleFor(idle, v.Now()) {
			return true
		}
		since := max(v.Now()-p.DeliveredAt, 0)
		if p.Released {
			since = -1
		}
		c.Out = appendID(resp.AppendArray(c.Out, 4), p.ID)
		c.Out = resp.AppendBulk(c.Out, p.Consumer)
		c.Out = resp.AppendInt(c.Out, since)
		c.Out = resp.AppendInt(c.Out, int64(p.Deliveries))
		c.N++
		c.Full = len(c.Out)-c.Start > c.Reply
		return int64(c.N) < count && !c.Full
	}
	switch {
	case count <= 0:
	case len(words) > 3:
		g.ConsumerEntries(words[3], first, last, visit)
	default:
		g.Entries(first, last, visit)
	}
	return eval.EndArray(&c)
}

// appendPendingSummary appends the number of pending entries, their lowest and highest ID, and their number by consumer.
func appendPendingSummary(v eval.View, g *collection.Group, out []byte) []byte {
	out = resp.AppendInt(resp.AppendArray(out, 4), int64(g.Pending))
	if g.Pending == 0 {
		return eval.AppendNone(v, resp.AppendNull(resp.AppendNull(out)))
	}
	var first, last collection.StreamID
	g.Entries(collection.StreamID{}, collection.LastStreamID, func(p collection.PendingEntry) bool { first = p.ID; return false })
	g.LastEntry(func(p collection.PendingEntry) { last = p.ID })
	out = appendID(appendID(out, first), last)
	c := eval.Collect(v, out)
	g.Consumers(func(consumer collection.Consumer) {
		if consumer.Pending > 0 {
			v.Hold(len(consumer.Name) + eval.ElementCost)
			c.Out = resp.AppendBulk(resp.AppendArray(c.Out, 2), consumer.Name)
			c.Out = resp.AppendBulk(c.Out, fmt.Sprint(consumer.Pending))
			c.N++
		}
	})
	return eval.EndArray(&c)
}

// claim holds the options of XCLAIM.
type claim struct {
	minIdle     int64
	deliveredAt int64
	retries     int64 // -1: one more than before
	force       bool
	justID      bool
	last        collection.StreamID
}

// parse parses the options after the IDs.
func (o *claim) parse(words [][]byte, now int64) (problem string) {
	o.deliveredAt, o.retries = now, -1
	for i := 0; i < len(words); i++ {
		more := i+1 < len(words)
		switch {
		case eval.EqualFold(words[i], "force"):
			o.force = true
		case eval.EqualFold(words[i], "justid"):
			o.justID = true
		case eval.EqualFold(words[i], "idle") && more:
			i++
			n, ok := resp.ParseInt(words[i])
			if !ok {
				return "ERR Invalid IDLE option argument for XCLAIM"
			}
			o.deliveredAt = now - n
		case eval.EqualFold(words[i], "time") && more:
			i++
			n, ok := resp.ParseInt(words[i])
			if !ok {
				return "ERR Invalid TIME option argument for XCLAIM"
			}
			o.deliveredAt = n
		case eval.EqualFold(words[i], "retrycount") && more:
			i++
			n, ok := resp.ParseInt(words[i])
			if !ok {
				return "ERR Invalid RETRYCOUNT option argument for XCLAIM"
			}
			o.retries = n
		case eval.EqualFold(words[i], "lastid") && more:
			i++
			id, _, ok := collection.ParseStreamID(words[i], 0)
			if !ok {
				return errStreamID
			}
			o.last = id
		default:
			return fmt.Sprintf("ERR Unrecognized XCLAIM option '%s'", words[i])
		}
	}
	if o.deliveredAt < 0 || o.deliveredAt > now {
		o.deliveredAt = now
	}
	return ""
}

func evalXClaim(v eval.View, args [][]byte, out []byte) []byte {
	x, _, ok := collection.OpenStream(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	g, found := x.Group(args[2])
	if !found {
		return resp.AppendError(out, errNoKeyOrGroup(args[1], args[2]))
	}
	minIdle, ok := resp.ParseInt(args[4])
	if !ok {
		return resp.AppendError(out, "ERR Invalid min-idle-time argument for XCLAIM")
	}
	var ids []collection.StreamID
	i := 5
	for ; i < len(args); i++ {
		id, _, ok := collection.ParseStreamID(args[i], 0)
		if !ok {
			break
		}
		ids = append(ids, id)
	}
	o := claim{minIdle: max(minIdle, 0)}
	if problem := o.parse(args[i:], v.Now()); problem != "" {
		return resp.AppendError(out, problem)
	}
	if o.last.Compare(g.Last) > 0 {
		g.Last = o.last
		if !v.Format().Has(format.UndoneClaims) {
			g.Save()
		}
	}
	undo, r := v.Savepoint(), claiming{Collector: eval.Collect(v, out), view: v, stream: &x, group: &g, options: &o}
	r.begin(args[1], args[3])
	for _, id := range ids {
		r.claim(id)
	}
	r.save()
	return r.EndRemoved(undo, len(out))
}

// claiming gives pending entries to a consumer.
type claiming struct {
	eval.Collector
	view     eval.View
	stream   *collection.Stream
	group    *collection.Group
	options  *claim
	consumer collection.Consumer
	deleted  []collection.StreamID // entries that were pending and do not exist any more
}

func (r *claiming) begin(key, consumer []byte) {
	var exists bool
	r.consumer, exists = r.group.Consumer(consumer)
	if !exists {
		r.view.Notify(eval.StreamEvent, "xgroup-createconsumer", key)
	}
	r.consumer.SeenAt = r.view.Now()
}

// claim gives an entry to the consumer, and adds it to the reply.
func (r *claiming) claim(id collection.StreamID) {
	g, o := r.group, r.options
	f, exists := r.stream.Get(id)
	before, pending := g.Entry(id)
	switch {
	case !exists:
		if pending {
			r.drop(&before)
		}
		return
	case !pending && !o.force || pending && o.minIdle > 0 && !before.IdleFor(o.minIdle, r.view.Now()):
		return
	}
	p := collection.PendingEntry{ID: id, Consumer: r.consumer.Name, DeliveredAt: o.deliveredAt, Deliveries: before.Deliveries}
	if pending {
		takeOver(g, &r.consumer, &before)
		g.SavePending(&p, &before)
	} else {
		p.Deliveries = 1 // FORCE counts as a delivery
		g.Pending++
		r.consumer.Pending++
	}
	r.consumer.ActiveAt = r.view.Now()
	switch {
	case o.retries >= 0:
		p.Deliveries = uint64(o.retries)
	case !o.justID:
		countDelivery(r.view.Format(), &p)
	}
	if pending {
		g.SavePending(&p, &p)
	} else {
		g.SavePending(&p, nil)
	}
	if o.justID {
		r.Out = appendID(r.Out, id)
		r.N++
		return
	}
	addEntry(&r.Collector, id, f)
}

// drop deletes a pending entry that no longer exists in the stream.
func (r *claiming) drop(p *collection.PendingEntry) {
	if p.OwnedBy(r.consumer.Name) {
		r.group.SaveConsumer(&r.consumer) // Acknowledge changes it
	}
	r.group.Acknowledge(p.ID)
	if p.OwnedBy(r.consumer.Name) {
		r.consumer, _ = r.group.Consumer(r.consumer.Name)
	}
	r.deleted = append(r.deleted, p.ID)
}

func (r *claiming) save() {
	r.group.SaveConsumer(&r.consumer)
	r.group.Save()
	r.stream.Save()
}

func evalXAutoClaim(v eval.View, args [][]byte, out []byte) []byte {
	minIdle, ok := resp.ParseInt(args[4])
	if !ok {
		return resp.AppendError(out, "ERR Invalid min-idle-time argument for XAUTOCLAIM")
	}
	from, exclusive, ok := parseIntervalID(args[5], 0)
	if !ok {
		return resp.AppendError(out, errStreamID)
	}
	if exclusive {
		if from, ok = from.Next(); !ok {
			return resp.AppendError(out, errIntervalFrom)
		}
	}
	count, justID := int64(100), false
	for words := args[6:]; len(words) > 0; words = words[1:] {
		switch {
		case eval.EqualFold(words[0], "count") && len(words) > 1:
			words = words[1:]
			count, ok = resp.ParseInt(words[0])
			if !ok || count < 1 || count > math.MaxInt64/16 {
				return resp.AppendError(out, "ERR COUNT must be > 0")
			}
		case eval.EqualFold(words[0], "justid"):
			justID = true
		default:
			return resp.AppendError(out, eval.ErrSyntax)
		}
	}
	x, _, ok := collection.OpenStream(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	g, found := x.Group(args[2])
	if !found {
		return resp.AppendError(out, errNoKeyOrGroup(args[1], args[2]))
	}
	// Redis looks at ten times as many entries as it claims at most.
	var due []collection.StreamID
	left, next := count*10, collection.StreamID{}
	claimed := count
	g.Entries(from, collection.LastStreamID, func(p collection.PendingEntry) bool {
		if left == 0 || claimed == 0 {
			next = p.ID
			return false
		}
		left--
		_, exists := x.Get(p.ID)
		if idle := minIdle <= 0 || p.IdleFor(minIdle, v.Now()); !exists || idle {
			due = append(due, p.ID)
			claimed--
		}
		return true
	})
	o := claim{minIdle: max(minIdle, 0), deliveredAt: v.Now(), retries: -1, justID: justID}
	undo, r := v.Savepoint(), claiming{view: v, stream: &x, group: &g, options: &o}
	r.begin(args[1], args[3])
	r.Collector = eval.Collect(v, appendID(resp.AppendArray(out, 3), next))
	for _, id := range due {
		r.claim(id)
	}
	r.save()
	at := len(out)
	out = r.EndRemoved(undo, at)
	if r.Full {
		return out
	}
	out = resp.AppendArray(out, len(r.deleted))
	for _, id := range r.deleted {
		out = appendID(out, id)
	}
	return out
}

// countDelivery counts a delivery of a pending entry. The maximum marks a job that has failed for good.
func countDelivery(f format.Number, p *collection.PendingEntry) {
	if f.Has(format.GroupLags) { // RESTORE can bring any count
		p.Deliveries = min(p.Deliveries, math.MaxInt64)
	}
	if p.Deliveries != math.MaxInt64 || !f.Has(format.FatalDeliveries) {
		p.Deliveries++
	}
}
