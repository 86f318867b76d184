package recorder

import (
	"bytes"
	"strings"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
)

// form is a way to record a write.
type form struct {
	// before is called before the evaluation, whose arguments may be invalid. It may be nil.
	before func(c *call)
	// evaluate replaces the evaluation of the write by one that also takes notes. It may be nil.
	evaluate func(c *call, out []byte) []byte
	// after is called after a write that has stored or deleted a record, and has not failed. If it is nil, the write leaves nothing.
	after func(c *call)
	// withoutRecords is set if the write changes something else than records. after is then called unless it has failed.
	withoutRecords bool
	// holdsOthers is set for scripts and transactions, whose commands are recorded one by one.
	holdsOthers bool
}

// newValues is right for every write that changes only keys, so it is the form of one that chosen lacks.
var newValues = form{after: (*call).newValues}

// chosen has the names of all writes by their forms. The forms are part of the log format.
var chosen = []struct {
	form  form
	names string
}{
	{newValues, `set setex psetex setnx getset mset msetnx msetex incr incrby decr decrby incrbyfloat increx bitop pfmerge quord.put
		del unlink getdel delex delifeq quord.del copy move restore _rescue cms.merge
		sort sdiffstore sinterstore sunionstore zdiffstore zinterstore zunionstore zrangestore georadius georadiusbymember geosearchstore`},
	{form{after: (*call).asSent}, `append setrange setbit bitfield pfadd hset hmset hdel
		lpush rpush lpushx rpushx lpop rpop linsert lrem lset ltrim sadd srem
		zadd zincrby zrem zpopmin zpopmax zremrangebylex zremrangebyrank zremrangebyscore geoadd
		xack xackdel xdel xdelex xnack xsetid xcfgset xidmprecord
		xgroup|create xgroup|createconsumer xgroup|delconsumer xgroup|destroy xgroup|setid
		json.set json.merge json.del json.forget json.clear json.toggle json.strappend
		json.arrappend json.arrinsert json.arrtrim bf.add bf.madd bf.insert bf.reserve bf.loadchunk`},
	{form{after: (*call).asSent}, `cf.reserve cf.add cf.addnx cf.insert cf.insertnx cf.del cf.loadchunk
		cms.initbydim cms.initbyprob cms.incrby cms.loadchunk topk.reserve topk.add topk.incrby topk.loadchunk`},
	{form{after: (*call).expiry}, `expire pexpire expireat pexpireat persist getex`},
	{form{after: (*call).renamed}, `rename renamenx`},
	{form{before: (*call).beforePart, after: (*call).partStored}, `quord.store`},
	{form{after: (*call).oneField}, `hsetnx hincrby hincrbyfloat`},
	{form{after: (*call).fieldsSet}, `hsetex`},
	{form{after: (*call).fieldExpiries}, `hexpire hpexpire hexpireat hpexpireat hpersist hgetex hgetdel`},
	{poppedOne("LPOP"), `blpop`},
	{poppedOne("RPOP"), `brpop`},
	{poppedOne("ZPOPMIN"), `bzpopmin`},
	{poppedOne("ZPOPMAX"), `bzpopmax`},
	{poppedSeveral("left", "LPOP", "RPOP"), `lmpop blmpop`},
	{poppedSeveral("min", "ZPOPMIN", "ZPOPMAX"), `zmpop bzmpop`},
	{form{after: (*call).elementMoved}, `lmove blmove`},
	{form{after: (*call).elementsMoved}, `lmovem blmovem`},
	{form{after: func(c *call) { c.moveElement("RPOP", "LPUSH") }}, `rpoplpush brpoplpush`},
	{form{after: (*call).membersPopped}, `spop`},
	{form{after: (*call).memberMoved}, `smove`},
	{form{after: (*call).documentsSet}, `json.mset`},
	{form{evaluate: (*call).calculate, after: (*call).calculated}, `json.numincrby json.nummultby json.numpowby`},
	{form{after: (*call).arrayPopped}, `json.arrpop`},
	{form{before: (*call).countDuplicates, after: (*call).entryAdded}, `xadd`},
	{form{after: (*call).trimmed}, `xtrim`},
	{form{before: (*call).beforeRead, after: (*call).entriesRead}, `xreadgroup`},
	{form{before: (*call).beforeClaim, after: (*call).claimed}, `xclaim`},
	{form{before: (*call).beforeClaim, after: (*call).autoClaimed}, `xautoclaim`},
	{form{before: (*call).countLeaves, after: (*call).leavesAdded, withoutRecords: true}, `quord.append quord.writer quord.leaf`},
	{flush("FLUSHALL"), `flushall _clearall`},
	{flush("FLUSHDB"), `flushdb _clear`},
	{everywhere("SWAPDB"), `swapdb _swap`},
	{everywhere("FUNCTION"), `function|load function|delete function|flush function|restore _function`},
	{indexesChanged, `ft.create ft.alter ft.dropindex ft.aliasadd ft.aliasupdate ft.aliasdel _index _dropindexes _adoptindexes`},
	// Only a node that does not know of the format yet copies libraries.
	{form{after: func(c *call) { c.lost = true }, withoutRecords: true}, `_setlibraries`},
	{form{holdsOthers: true}, `_exec eval evalsha fcall`},
	{keysMoved, `_move`},
	// These change no key for clients. The replica records the hints of _merge and the batch of _finish.
	{form{}, `_loadscript _flushscripts _attempt _role _settime _split _merge _droprejected _prepare _commit _finish _repeat`},
}

var forms = map[*eval.Spec]*form{}

func init() {
	for i := range chosen {
		for name := range strings.FieldsSeq(chosen[i].names) {
			s := command.Resolve(bytes.Split([]byte(name), []byte("|")))
			if s == nil || forms[s] != nil {
				panic("recorder: the command " + name + " is unknown, or has two forms")
			}
			forms[s] = &chosen[i].form
			if s.RestrictedForm != nil {
				forms[s.RestrictedForm] = forms[s]
			}
		}
	}
}

// HasForm reports whether somebody has chosen the form of a write.
func HasForm(s *eval.Spec) bool { return forms[s] != nil }
