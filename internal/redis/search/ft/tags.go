package ft

import (
	"bytes"
	"slices"

	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/redis/search/shard"
)

// parseTags returns the Call of FT.TAGVALS for a field.
func parseTags(x *schema.Index, name string) (*Call, error) {
	position, found := x.Field(name)
	switch {
	case !found:
		return nil, refusal("No such field")
	case x.Fields[position].Type != schema.Tag:
		return nil, refusal("Not a tag field")
	}
	return &Call{command: tagsCommand, index: x, tagField: position}, nil
}

// tags returns the part of FT.TAGVALS, or the size that it needs.
func (e *evaluation) tags(searches []*shard.Search, room int) (part []byte, needs int) {
	w := newPartWriter(e, room)
	w.write([]byte{formatNumber})
	w.blob([]byte(e.call.index.Fields[e.call.tagField].Name))
	for _, s := range searches {
		for tag := range s.Tags(e.call.tagField) {
			w.blob(tag)
		}
	}
	return w.end()
}

// mergeTags returns the tags of all parts in the order of their bytes, each once.
func (c *Call) mergeTags(parts [][]byte, room int) (*Result, error) {
	var tags [][]byte
	size := replyBytes
	for _, part := range parts {
		r := openPart(part)
		if string(r.Blob()) != c.index.Fields[c.tagField].Name {
			r.Fail()
		}
		for !r.Failed() && len(r.Rest()) > 0 {
			tag := r.Blob()
			if size += fieldBytes + len(tag); size > room {
				return nil, noRoom(room)
			}
			tags = append(tags, tag)
		}
		if r.Failed() {
			return nil, errDamaged
		}
	}
	slices.SortFunc(tags, bytes.Compare)
	tags = slices.CompactFunc(tags, bytes.Equal)
	reply := resp.AppendSet(nil, len(tags))
	for _, tag := range tags {
		reply = resp.AppendBulk(reply, tag)
	}
	return &Result{tags: reply, bytes: size}, nil
}
