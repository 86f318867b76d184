package statemachine

// The tablet time has milliseconds, and is the same for a whole entry. But scripts name requests by TIME, so it must differ from one to
// the next (format.RisingTimes). Each script or transaction that asks gets the tablet time, or a microsecond more than the one before.
// State.Micros keeps the latest answer. Batches across tablets read it with their fetch, and raise it with their Prepare.

// maxLead is how far TIME may be ahead of the tablet time, in microseconds. A later answer stems from a tablet with a wrong time, and
// TIME would stand almost still until then.
const maxLead = 60_000_000

// withMicros is added to the encoded format if State.Micros follows it.
const withMicros = 1 << 28

// microsFrom returns the tablet time now in microseconds, or least if that is a little later.
func microsFrom(now, least int64) int64 {
	if lead := least - now*1000; lead > 0 && lead <= maxLead {
		return least
	}
	return now * 1000
}

// Micros implements command.Timekeeper.
func (v *writeView) Micros() int64 {
	if v.micros == 0 {
		v.micros = microsFrom(v.now, v.m.micros+1)
		v.m.micros = v.micros
	}
	return v.micros
}

// Micros implements command.Timekeeper. A read is not earlier than the writes that it sees.
func (v *readView) Micros() int64 { return microsFrom(v.now, v.r.Micros) }

// NextScript implements command.Timekeeper.
func (v *view) NextScript() { v.micros = 0 }

// Micros returns the latest answer to TIME, which is Circumstances.Micros unless the latest command has asked.
func (d *Draft) Micros() int64 { return d.context.micros }
