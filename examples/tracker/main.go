// Command tracker is a BitTorrent tracker (BEP 3, with the compact lists of BEP 23 and BEP 7). It keeps all state in
// Quord, so any number of trackers serve the same swarms.
//
// A swarm is two hashes, one of seeds and one of leechers. A field is the address of a peer, and expires unless the
// peer announces itself again. So the tracker needs neither a clock nor a job that cleans up.
package main

import (
	"context"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"log"
	"net/http"
	"net/netip"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/examples/internal/app"
)

const (
	interval = time.Minute  // between the announcements of a peer
	lifetime = 3 * interval // of a peer that has stopped announcing itself
	maxPeers = 25           // seeds in a reply, and leechers
)

func main() {
	listen := flag.String("listen", "127.0.0.1:6969", "the tracker's `address`")
	app.Main("tracker", func(ctx context.Context, db *redis.Client) error {
		mux := http.NewServeMux()
		mux.Handle("GET /announce", tracker{db})
		return app.Serve(ctx, *listen, mux)
	})
}

type tracker struct{ db *redis.Client }

func (t tracker) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/plain")
	a, err := parse(r)
	if err != nil {
		fmt.Fprintf(w, "d14:failure reason%se", bencode(err.Error()))
		return
	}
	var s swarm
	if err := app.Retry(r.Context(), func() (err error) { s, err = t.announce(r.Context(), a); return err }); err != nil {
		log.Print(err)
		http.Error(w, "the swarm is unavailable", http.StatusServiceUnavailable)
		return
	}
	v4, v6 := compact(s.peers, a.peer)
	fmt.Fprintf(w, "d8:completei%de10:incompletei%de8:intervali%de5:peers%s6:peers6%se",
		s.seeds, s.leechers, interval/time.Second, bencode(v4), bencode(v6))
}

// announcement is a peer's report on one torrent.
type announcement struct {
	torrent       string // its info hash
	peer          netip.AddrPort
	seed, stopped bool
}

// parse takes the peer's host from the connection. With the parameter "ip", anybody could send a swarm to a victim.
func parse(r *http.Request) (a announcement, err error) {
	q := r.URL.Query()
	if a.torrent = q.Get("info_hash"); len(a.torrent) != 20 {
		return a, errors.New("info_hash must have 20 bytes")
	}
	port, err := strconv.ParseUint(q.Get("port"), 10, 16)
	if err != nil || port == 0 {
		return a, errors.New("port must be a number from 1 to 65535")
	}
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	a.peer = netip.AddrPortFrom(from.Addr().Unmap(), uint16(port))
	a.seed, a.stopped = q.Get("left") == "0", q.Get("event") == "stopped"
	return a, err
}

// swarm holds the numbers of a torrent's peers, and the addresses of some.
type swarm struct {
	seeds, leechers int64
	peers           []string
}

// announce records a peer and reads its swarm in one transaction. The braces put both keys into one tablet.
func (t tracker) announce(ctx context.Context, a announcement) (swarm, error) {
	seeds, leechers := fmt.Sprintf("swarm:{%x}:seeds", a.torrent), fmt.Sprintf("swarm:{%x}:leechers", a.torrent)
	own, peer := leechers, a.peer.String()
	if a.seed {
		own = seeds
	}
	tx := t.db.TxPipeline()
	tx.HDel(ctx, seeds, peer)
	tx.HDel(ctx, leechers, peer)
	if !a.stopped {
		tx.HSet(ctx, own, peer, "")
		tx.HExpire(ctx, own, lifetime, peer)
	}
	nSeeds, nLeechers := tx.HLen(ctx, seeds), tx.HLen(ctx, leechers)
	someSeeds, someLeechers := tx.HRandField(ctx, seeds, maxPeers), tx.HRandField(ctx, leechers, maxPeers)
	_, err := tx.Exec(ctx)
	s := swarm{nSeeds.Val(), nLeechers.Val(), someLeechers.Val()}
	if !a.seed { // a seed has no use for other seeds
		s.peers = append(s.peers, someSeeds.Val()...)
	}
	return s, err
}

// compact returns the IPv4 and the IPv6 addresses of all peers but self, each followed by its port.
func compact(peers []string, self netip.AddrPort) (v4, v6 string) {
	for _, text := range peers {
		p, err := netip.ParseAddrPort(text)
		if err != nil || p == self {
			continue
		}
		entry := string(binary.BigEndian.AppendUint16(p.Addr().AsSlice(), p.Port()))
		if p.Addr().Is4() {
			v4 += entry
		} else {
			v6 += entry
		}
	}
	return v4, v6
}

func bencode(s string) string { return strconv.Itoa(len(s)) + ":" + s }
