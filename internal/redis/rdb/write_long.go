package rdb

import "iter"

// The methods here write values that need not fit into memory.

// BeginString writes the key of a string. The caller then writes length Bytes.
func (f *FileWriter) BeginString(key Record, length int64) {
	f.write(appendLength(f.appendKey(key, typeString), uint64(length)))
}

// Bytes writes the next bytes of a text whose length has been written.
func (f *FileWriter) Bytes(b []byte) { f.write(append(f.buffer, b...)) }

// Module writes a key with the value of a module. items adds its content; see BeginModule.
func (f *FileWriter) Module(key Record, name string, version int, items func(*ModuleWriter)) {
	f.write(f.appendKey(key, typeModule))
	w := BeginModule(nil, name, version)
	w.b = w.b[1:] // a file has the type before the key
	items(w)
	f.Bytes(append(w.b, itemEnd))
}

// BeginModuleText begins a text among the items of Module. The caller then writes length Bytes.
func (f *FileWriter) BeginModuleText(w *ModuleWriter, length uint64) {
	f.Bytes(appendLength(append(w.b, itemText), length))
	w.b = w.b[:0]
}

// BeginStream writes a key with a plain stream, up to its groups. It ignores s.Groups: the caller then calls BeginGroup so many times. It goes
// through the entries twice, because the number of nodes comes first.
func (f *FileWriter) BeginStream(key Record, s *StreamInfo, entries iter.Seq[StreamEntry], groups int) {
	var nodes uint64
	eachNode(entries, func([]byte) bool { nodes++; return true })
	f.write(appendLength(f.appendKey(key, typeStream2), nodes))
	first, length := eachNode(entries, func(node []byte) bool { f.Bytes(node); return f.err == nil })
	f.write(appendLength(s.appendCounters(f.buffer, first, length), uint64(groups)))
}

// BeginGroup writes a group without its lists. The caller then calls Pending so many times, and then BeginConsumers.
func (f *FileWriter) BeginGroup(g Group, pending int) {
	f.write(appendLength(g.appendHead(f.buffer), uint64(pending)))
}

// Pending writes a pending entry without its consumer. The ids must ascend.
func (f *FileWriter) Pending(p Pending) { f.write(p.appendTo(f.buffer)) }

// BeginConsumers writes the number of a group's consumers. The caller then calls BeginConsumer so many times.
func (f *FileWriter) BeginConsumers(n int) { f.write(appendLength(f.buffer, uint64(n))) }

// BeginConsumer writes a consumer with the number of its pending entries. The caller then calls Owned so many times.
func (f *FileWriter) BeginConsumer(c Consumer, owned int) {
	f.write(appendLength(c.appendTo(f.buffer, typeStream2), uint64(owned)))
}

// Owned writes the id of a pending entry of the latest consumer.
func (f *FileWriter) Owned(id StreamID) { f.write(appendRawID(f.buffer, id)) }

// eachNode passes the encoded nodes of a stream to yield, until that returns false. It returns the first id and the number of entries.
func eachNode(entries iter.Seq[StreamEntry], yield func([]byte) bool) (first StreamID, length uint64) {
	var n nodeWriter
	var node []byte
	for e := range entries {
		if length == 0 {
			first = e.ID
		}
		length++
		n.add(e)
		if n.isFull() {
			node = n.appendTo(node[:0])
			if !yield(node) {
				break
			}
		}
	}
	if n.entries > 0 {
		yield(n.appendTo(node[:0]))
	}
	return first, length
}
