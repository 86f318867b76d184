package growth

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
)

// measured is a tablet whose meter is read every two seconds.
type measured struct {
	Use
	meter Meter
	now   time.Duration
	seed  uint64
}

// run executes 1,000 commands a second, in requests of ten. slotOf returns the slot of each, or -1 for several.
func (m *measured) run(d time.Duration, slotOf func(i int) int) Counts {
	for end := m.now + d; m.now < end; {
		for i := range 2000 {
			s := slotOf(i)
			if s < 0 {
				m.meter.Several(Joint, OriginOf("bull:mail:wait"), 100)
			}
			if i%10 == 0 {
				m.seed++
			}
			if Picks(m.seed<<8, i%10) {
				m.meter.Sample(uint16(s), s >= 0)
			}
		}
		m.now += 2 * time.Second
		m.Measure(m.now, &m.meter, Rules{})
	}
	return m.Recent()
}

// The vetoes of a split by load need the right parts, also after the load has changed.
func TestUseEstimatesTheLastMinute(t *testing.T) {
	var m measured
	every := func(n, slot int) func(int) int { // all but each n-th command use the slot
		return func(i int) int {
			if i%n == 0 {
				return i
			}
			return slot
		}
	}
	for _, c := range []struct {
		name              string
		slotOf            func(int) int
		spanning, oneSlot float64
	}{
		{"spread", every(1, 0), 0, 0},
		{"nine tenths on one slot", every(10, 7000), 0, 0.9},
		{"two thirds on another one", every(3, 9000), 0, 0.67},
		{"half span", every(2, -1), 0.5, 0},
		{"spread again", every(1, 0), 0, 0},
	} {
		got := m.run(70*time.Second, c.slotOf)
		near := func(n uint64, want float64) bool {
			part := float64(n) / float64(got.Commands)
			return want-0.05 < part && part < want+0.05
		}
		if got.Commands < 38_000 || got.Commands > 63_000 || !near(got.Spanning, c.spanning) || !near(got.OneSlot, c.oneSlot) {
			t.Errorf("%s: %+v", c.name, got)
		}
	}
}

// A command that a split does not slow down must not keep a tablet whole, and any other one must for a day.
func TestWhichCommandsSpan(t *testing.T) {
	for _, c := range []struct {
		kind          Kind
		bytes         int
		rules         Rules
		spanned, huge bool
	}{
		{Joint, 64 << 20, Rules{}, true, false},
		{Joint, 64<<20 + 1, Rules{}, true, true},
		{Divisible, 1, Rules{Divisible: true}, true, false},
		{Divisible, 1 << 30, Rules{Reading: true}, false, false},
		{Reading, 1, Rules{Reading: true}, true, false},
		{Reading, 1, Rules{Divisible: true}, false, false},
	} {
		var u Use
		var m Meter
		m.Several(c.kind, 0, c.bytes)
		u.Measure(time.Hour, &m, c.rules)
		u.Measure(24*time.Hour, &m, Rules{true, true})
		if u.Spanned(24*time.Hour) != c.spanned || u.Huge(24*time.Hour) != c.huge || u.Spanned(25*time.Hour) || u.Huge(25*time.Hour) || u.Recent() != (Counts{}) {
			t.Errorf("%+v: %+v", c, u)
		}
	}
}

// Commands whose keys have moved together must not keep a tablet whole for a day. Those of other programs must, however rare they are.
func TestAMoveEndsTheMemoryOfItsKeys(t *testing.T) {
	families, err := slot.NewFamilies([]string{"bull:mail:"})
	if err != nil {
		t.Fatal(err)
	}
	learned := &slot.Layout{Version: 2, Begun: 1, Families: families}
	for _, c := range []struct {
		name   string
		other  []string // the keys of an earlier command
		layout *slot.Layout
		stays  bool
	}{
		{"only the queue", nil, learned, false},
		{"another program", []string{"report:a", "report:b"}, learned, true},
		{"a key of each", []string{"bull:mail:wait", "report:b"}, learned, true},
		{"the whole database", []string{"a", "b"}, &slot.Layout{Version: 2, Begun: 1, Kept: []slot.Keyspace{{}}}, false},
	} {
		var m measured
		if c.other != nil {
			m.meter.Several(Joint, Origins(0).With([]byte(c.other[0])).With([]byte(c.other[1])), 1)
		}
		m.run(70*time.Second, func(int) int { return -1 })
		m.Follow(m.now, nil, false) // the log has yet to record them
		m.Follow(m.now, nil, true)
		if !m.Spanned(m.now + time.Hour) {
			t.Errorf("%s: the commands are forgotten without a move", c.name)
		}
		m.Follow(m.now, c.layout, false)
		if !m.Spanned(m.now+grace-1) || m.Spanned(m.now+23*time.Hour) != c.stays || (m.Forgotten(m.now) != 0) != c.stays || m.Spanned(m.now+Memory) {
			t.Errorf("%s: after the move: %+v", c.name, m.Use)
		}
	}
}
