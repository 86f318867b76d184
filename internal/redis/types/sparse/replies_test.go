package sparse_test

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/command/memview"
)

// replies has commands with their replies in RESP3. In RESP2, the booleans are integers. An error needs only its beginning.
const replies = `
set s v => +OK
cf.reserve f 20 bucketsize 3 expansion 3 maxiterations 7 => +OK
cf.reserve f 20 => -ERR item exists
cf.reserve s 20 => -WRONGTYPE
cf.reserve g 3 => -Capacity must be in the range
cf.reserve g 1073741825 => -Capacity must be in the range
cf.reserve g x => -Bad capacity
cf.reserve g 999 bucketsize 256 => -BUCKETSIZE: value must be in the range [1, 255]
cf.reserve g 999 expansion => -ERR wrong number
cf.reserve g 999 size 1 => -Unknown argument
cf.add f a => #t
cf.addnx f a => #f
cf.insert f nocreate items a b => *2 #t #t
cf.insertnx f items b c => *2 :0 :1
cf.insert g nocreate items a => -ERR not found
cf.insert g capacity 9 items => -ERR wrong number
cf.count f a => :2
cf.del f b => #t
cf.del f b => #f
cf.del g b => -Not found
cf.mexists f a b => *2 #t #f
cf.mexists g a => *1 #f
cf.exists s a => #f
cf.count g a => :0
cf.info f => %8 +Size :80 +Number of buckets :8 +Number of filters :1 +Number of items inserted :3 +Number of items deleted :1 +Bucket size :3 +Expansion rate :4 +Max iterations :7
cf.info g => -ERR not found
cf.loadchunk g 1 header => -ERR received bad data; the value is damaged or comes from Redis
cf.reserve g 2 bucketsize 1 expansion 0 => +OK
cf.insert g items a a a => *3 #t #t :-1
cf.add g a => -Filter is full
cf.reserve h 1000000000 bucketsize 1 expansion 4 => +OK
cf.insert h items a a => *2 #t #t
cf.add h a => -Maximum expansions reached
type f => +MBbloomCF
cms.initbyprob c 0.02 0.125 => +OK
cms.initbydim c 1 1 => -CMS: key already exists
cms.initbydim d 0 1 => -CMS: invalid width
cms.initbydim d 4611686018427387904 4 => -CMS: a sketch has at most
cms.initbyprob d 1e-300 0.1 => -CMS: a sketch has at most
cms.initbyprob d 0.1 1 => -CMS: invalid prob value
cms.query d a => -CMS: key does not exist
cms.query f a => -WRONGTYPE
cms.incrby c a 2 b 3 a 4 => *3 :2 :3 :6
cms.incrby c a 2 b -1 => -CMS: Number cannot be negative
cms.incrby c a 2 b => -ERR wrong number
cms.info c => %3 +width :100 +depth :3 +count :9
cms.initbydim d 100 3 => +OK
cms.incrby d z 4294967296 y 1 => *2 -CMS: INCRBY overflow :1
cms.merge d 2 d d => -CMS: MERGE overflow
cms.merge d 1 c weights -1 => -CMS: MERGE overflow
cms.merge d 1 c weights 6148914691236517206 => -CMS: MERGE overflow
cms.merge d 2 c => -CMS: wrong number of keys
cms.merge d 1 c weights => -CMS: wrong number of keys/weights
cms.query d z => *1 :4294967295
pexpireat d 99999999999999 => :1
cms.merge d 1 c weights 2 => +OK
cms.query d a b z => *3 :12 :6 :0
pexpiretime d => :99999999999999
cms.initbydim e 100 4 => +OK
cms.merge e 1 c => -CMS: width/depth is not equal
type c => +CMSk-TYPE
topk.add t a => -TopK: key does not exist
topk.reserve t 100001 => -TopK: a list has at most
topk.reserve t 2 8 7 0 => -TopK: invalid decay
topk.reserve t 2 8 => -ERR wrong number
topk.reserve t 2 => +OK
topk.reserve t 2 => -TopK: key already exists
topk.info t => %4 +k :2 +width :8 +depth :7 +decay ,0.9
topk.list t => *0
topk.add t a b a => *3 _ _ _
topk.incrby t c 5 d 100001 => -TopK: increment must be
topk.incrby t c 5 d 0 => *2 $1 b _
topk.list t withcount => *4 $1 c :5 $1 a :2
topk.query t a b => *2 #t #f
topk.count t a d => *2 :2 :0
type t => +TopK-TYPE`

// Libraries parse the shapes of the replies, and programs compare the errors.
func TestReplies(t *testing.T) {
	for resp3, story := range map[bool]string{true: replies, false: strings.NewReplacer("#t", ":1", "#f", ":0").Replace(replies)} {
		v := &memview.View{}
		v.SetRESP3(resp3)
		for _, step := range strings.Split(story, "\n")[1:] {
			line, want, _ := strings.Cut(step, " => ")
			got := strings.ReplaceAll(string(evaluate(v, line)), "\r\n", " ")
			if got != want+" " && (want[0] != '-' || !strings.HasPrefix(got, want)) {
				t.Errorf("%s: %q, want %q", line, got, want)
			}
		}
	}
}
