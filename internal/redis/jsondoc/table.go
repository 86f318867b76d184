package jsondoc

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math/bits"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/quorddb/quord/internal/base/codec"
)

// table holds the members of an object, by linear hashing (Litwin, 1980): it gains and loses one bucket at a time, so no change
// rebuilds it. Each bucket is a piece.
type table struct {
	number  uint64
	buckets int
	// weight is the sum of weigh for all members. Invariant: weight <= buckets*pieceSize, and one bucket or at least half of that.
	weight int
	// serial is the serial number of the newest member.
	serial uint64
}

// member is a member of an object. Its serial number gives its place.
type member struct {
	serial uint64
	name   []byte
	value  Value
}

// emptyBucket begins each bucket, so that an empty one is a piece, too.
const emptyBucket = "\x00"

// sortWork is the work of putting a member into its place.
const sortWork = 96

// sortBytes is the memory that counts for it. That is less than a stored member takes, so only filters that visit an object within its
// own visit can exceed a limit by it.
const sortBytes = 8

// weigh returns the weight of a member with a stored size. A very long name needs only one bucket.
func weigh(size int) int { return min(size, maxText) }

func (m *member) append(dst []byte) []byte {
	return codec.AppendBlob(codec.AppendBlob(binary.AppendUvarint(dst, m.serial), m.name), m.value)
}

// memberAt returns the member at an offset of a bucket, and the offset after it.
func memberAt(bucket []byte, at int) (m member, next int) {
	m.serial, next = binary.Uvarint(bucket[at:])
	m.name, next = blobAt(bucket, at+next)
	m.value, next = blobAt(bucket, next)
	return m, next
}

// bucketOf returns the index of the bucket for a name.
func (t *table) bucketOf(name []byte) int {
	i := int(xxh3.Hash(name) % (1 << bits.Len(uint(t.buckets))))
	if i >= t.buckets {
		return originOf(i)
	}
	return i
}

// originOf returns the bucket that holds the members of bucket i while that does not exist.
func originOf(i int) int { return i - 1<<(bits.Len(uint(i))-1) }

// readBucket returns the members of a bucket, in their stored form.
func (d *Document) readBucket(t *table, i int) []byte {
	return bytes.TrimPrefix(d.read(idOf(t.number, i)), []byte(emptyBucket))
}

// takeBucket is like readBucket, and deletes the bucket.
func (d *Document) takeBucket(t *table, i int) []byte {
	return bytes.TrimPrefix(d.take(idOf(t.number, i)), []byte(emptyBucket))
}

func (d *Document) writeBucket(t *table, i int, members ...[]byte) {
	d.write(idOf(t.number, i), slices.Concat(append([][]byte{[]byte(emptyBucket)}, members...)...))
}

// newTable stores members, and numbers them from 1.
func (d *Document) newTable(members []byte) table {
	t := table{number: d.newNumber()}
	for at := 0; at < len(members); t.serial++ {
		_, next := memberAt(members, at)
		t.weight, at = t.weight+weigh(next-at), next
	}
	t.buckets = t.weight/pieceSize + 1
	buckets := make([][]byte, t.buckets)
	for at := 0; at < len(members); {
		m, next := memberAt(members, at)
		b := &buckets[t.bucketOf(m.name)]
		*b, at = append(*b, members[at:next]...), next
	}
	for i, b := range buckets {
		d.writeBucket(&t, i, b)
	}
	return t
}

// find returns the member with a name and its bounds in a bucket. If there is none, its value is nil and both bounds are the end.
func find(bucket, name []byte) (m member, from, to int) {
	for ; from < len(bucket); from = to {
		if m, to = memberAt(bucket, from); bytes.Equal(m.name, name) {
			return m, from, to
		}
	}
	return member{name: name}, from, from
}

// putMember stores the value of a member, or removes the member for nil.
func (d *Document) putMember(t *table, name []byte, value Value) {
	i := t.bucketOf(name)
	bucket := d.takeBucket(t, i)
	m, from, to := find(bucket, name)
	if m.value == nil {
		t.serial++
		m.serial = t.serial
	}
	var stored []byte
	if m.value = value; value != nil {
		stored = m.append(nil)
	}
	d.writeBucket(t, i, bucket[:from], stored, bucket[to:])
	t.weight += weigh(len(stored)) - weigh(to-from)
	for t.weight > t.buckets*pieceSize {
		d.addBucket(t)
	}
	for t.buckets > 1 && t.weight < t.buckets*pieceSize/2 {
		d.removeBucket(t)
	}
}

func (d *Document) addBucket(t *table) {
	added, origin := t.buckets, originOf(t.buckets)
	t.buckets++
	var staying, moving []byte
	for members, at := d.takeBucket(t, origin), 0; at < len(members); {
		m, next := memberAt(members, at)
		if t.bucketOf(m.name) == added {
			moving = append(moving, members[at:next]...)
		} else {
			staying = append(staying, members[at:next]...)
		}
		at = next
	}
	d.writeBucket(t, origin, staying)
	d.writeBucket(t, added, moving)
}

func (d *Document) removeBucket(t *table) {
	t.buckets--
	origin := originOf(t.buckets)
	d.writeBucket(t, origin, d.takeBucket(t, origin), d.takeBucket(t, t.buckets))
}

// eachMember calls yield for the members of an object in their order. It returns false as soon as yield does.
func (d *Document) eachMember(r *reference, yield func(name []byte, value Value) bool) bool {
	type place struct {
		serial     uint64
		bucket, at int32
	}
	d.Meter.Spend(sortWork * r.length)
	d.Meter.Hold(sortBytes * r.length)
	buckets, places := make([][]byte, r.members.buckets), make([]place, 0, r.length)
	for i := range buckets {
		buckets[i] = d.readBucket(&r.members, i)
		for at := 0; at < len(buckets[i]); {
			m, next := memberAt(buckets[i], at)
			places, at = append(places, place{m.serial, int32(i), int32(at)}), next
		}
	}
	slices.SortFunc(places, func(a, b place) int { return cmp.Compare(a.serial, b.serial) })
	stopped := slices.ContainsFunc(places, func(p place) bool {
		m, _ := memberAt(buckets[p.bucket], int(p.at))
		return !yield(m.name, m.value)
	})
	d.Meter.Hold(-sortBytes * r.length)
	return !stopped
}

// dropTable deletes the pieces of a table and of its members.
func (d *Document) dropTable(t *table) {
	for i := range t.buckets {
		for members, at := d.takeBucket(t, i), 0; at < len(members); {
			var m member
			m, at = memberAt(members, at)
			d.Drop(m.value)
		}
	}
}
