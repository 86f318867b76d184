package server

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorddb/quord/internal/front/latency"
)

// Idle workers would push all slow commands out of the log.
func TestAWaitThatTheClientWantsIsNotSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := newFakeNode(t, 1)
		node.stored = func(_, out []byte) []byte { return append(out, "*2\r\n:700\r\n:2\r\n"...) }
		s := newPipedServer(t, Config{}, node)
		c := s.patient()
		c.want(`"OK"`, "CONFIG", "SET", "latency-monitor-threshold", "100")
		c.raw("BLPOP none 1\r\nXREAD BLOCK 1000 STREAMS none 0\r\nPING\r\n", "*-1\r\n*-1\r\n+PONG\r\n")
		c.want(`"OK"`, "SET", "k", "v")
		c.want("(integer) 2", "WAIT", "9", "1000")
		c.want("[]", "SLOWLOG", "GET")
		c.want("[]", "LATENCY", "LATEST")
		if timed := s.Metrics().Timed; timed[latency.Read].Requests == 0 || timed[latency.Read].Late+timed[latency.Write].Late > 0 {
			t.Errorf("the latency counts %+v", timed)
		}
	})
}

// An operator finds the scripts that have stalled the node, however many commands have waited for them.
func TestCommandsThatWaitedLeaveTheCulpritsInTheLog(t *testing.T) {
	var l slowlog
	ids := func() (all []int64) {
		for _, e := range l.entries {
			all = append(all, e.id)
		}
		return all
	}
	for i := range 100 {
		l.add(slowEntry{culprit: i == 3 || i == 50}, 4)
	}
	if want := []int64{3, 50, 98, 99}; !slices.Equal(ids(), want) {
		t.Errorf("the log has %v, want %v", ids(), want)
	}
	for _, culprit := range []bool{true, true, true, false} {
		l.add(slowEntry{culprit: culprit}, 4)
	}
	if want := []int64{100, 101, 102, 103}; !slices.Equal(ids(), want) {
		t.Errorf("full of culprits, the log has %v, want %v", ids(), want)
	}
}

// A client's load is that of the present, and each of its pipelines is one request in the latency.
func TestLoadAndLatencyOfAClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newPipedServer(t, Config{}, newFakeNode(t, 1))
		c := s.patient()
		go s.Measure(t.Context())
		time.Sleep(5 * time.Second) // in virtual time
		c.want(`"OK"`, "SET", "k", strings.Repeat("v", 5000))
		c.raw("GET a\r\nGET b\r\n", "$-1\r\n$-1\r\n")
		c.raw("MULTI\r\nDEL a\r\nEXEC\r\n", "+OK\r\n+QUEUED\r\n*1\r\n:0\r\n")
		c.want(`"PONG"`, "PING")
		synctest.Wait()
		if timed := s.Metrics().Timed; timed != [2]latency.Count{latency.Read: {Requests: 1}, latency.Write: {Requests: 2}} {
			t.Errorf("the latency counts %+v", timed)
		}
		if load := s.connections()[0].Load; load.BytesPerSecond/100 != 10 || load.CommandsPerSecond != 1 {
			t.Errorf("after 5 seconds, the load is %+v", load)
		}
		time.Sleep(2 * latency.Period)
		if load := s.connections()[0].Load; load.Cost() != 0 {
			t.Errorf("after a pause, the load is %+v", load)
		}
	})
}
