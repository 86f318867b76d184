package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"os"
	"sync/atomic"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/quorddb/quord/test/links"
	"github.com/quorddb/quord/test/workload"
)

// hostName is the name by which the nodes know each other.
const hostName = "nodes.quord.test"

// never is the delay of a name server that does not answer.
const never = time.Hour

// nameServer answers every question on loopback with the host at which the links listen.
type nameServer struct {
	conn  net.PacketConn
	delay atomic.Int64
}

// startNameServer starts the server that the nodes and the verbs of this driver ask from now on.
func startNameServer() (*nameServer, error) {
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	s := &nameServer{conn: conn}
	go s.serve()
	return s, os.Setenv("TESTNAMES_SERVER", conn.LocalAddr().String())
}

func (s *nameServer) serve() {
	for buffer := make([]byte, 1500); ; {
		n, from, err := s.conn.ReadFrom(buffer)
		if err != nil {
			return // closed
		}
		var m dnsmessage.Message
		delay := time.Duration(s.delay.Load())
		if m.Unpack(buffer[:n]) != nil || len(m.Questions) != 1 || delay == never {
			continue
		}
		m.Response, m.RecursionAvailable = true, true
		if q := m.Questions[0]; q.Type == dnsmessage.TypeA {
			header := dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class}
			m.Answers = []dnsmessage.Resource{{Header: header, Body: &dnsmessage.AResource{A: [4]byte{127, 0, 0, 2}}}}
		}
		if answer, err := m.Pack(); err == nil {
			time.AfterFunc(delay, func() { _, _ = s.conn.WriteTo(answer, from) }) // the resolver repeats its question
		}
	}
}

// silentNames makes the name server slow or silent, and cuts all links until they have broken. The cluster must recover before the
// name server does.
func silentNames(ctx context.Context, r *round, rng *rand.Rand) error {
	if r.names == nil {
		return errNotNow
	}
	delay := []time.Duration{3 * time.Second, never}[rng.IntN(2)]
	r.say("           the name server answers after %s, and all links break", delay)
	r.names.delay.Store(int64(delay))
	defer r.names.delay.Store(0)
	all := r.others(nil)
	r.affect(all, all, links.Link{Cut: true})
	err := workload.Sleep(ctx, between(rng, 2*time.Second, 4*time.Second))
	r.affect(all, all, links.Link{})
	return errors.Join(err, r.awaitHealthy(ctx))
}
