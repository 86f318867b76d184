package e2e

import (
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/links"
	"github.com/redis/go-redis/v9"
)

// Applications with default settings go on after their node has died, by Sentinel and through HAProxy. `make failover` also checks
// how soon, and adds job queues.
func TestApplicationsSurviveTheDeathOfTheirNode(t *testing.T) {
	t.Parallel()
	f := newFailoverCluster(t)
	f.survive(t, quickLibraries, f.kill)

	// The dead node returns as a replica: the master changes only when it has to.
	master := f.master(t, f.others()...)
	must(t, f.victim.Start())
	must(t, f.victim.WaitReady(within(t, time.Minute, "the restart")))
	awaitPage(t, f.victim, "/servingz", http.StatusOK)
	if now := f.master(t, f.Nodes...); now != master {
		t.Errorf("the master has changed from %s to %s", master.Name, now.Name)
	}
	replica := redis.NewClient(&redis.Options{Addr: f.victim.FailoverAddr, Password: applicationPassword})
	defer replica.Close()
	role, err := replica.Do(t.Context(), "ROLE").Slice()
	if err != nil || fmt.Sprint(role[:3]) != "[slave "+strings.Replace(master.FailoverAddr, ":", " ", 1)+"]" {
		t.Errorf("ROLE of the former master: %v, %v", role, err)
	}
	if info := replica.Info(t.Context(), "replication").Val(); !strings.Contains(info, "role:slave\r\n") {
		t.Errorf("INFO of the former master: %s", info)
	}
	must(t, replica.Incr(t.Context(), "go-redis").Err())
}

// The same holds if the node still answers its clients, but reaches no other node.
func TestApplicationsLeaveANodeThatIsCutOff(t *testing.T) {
	t.Parallel()
	f := newFailoverCluster(t)
	f.survive(t, quickLibraries, f.cut)
	if why := awaitPage(t, f.victim, "/servingz", http.StatusServiceUnavailable); !strings.Contains(why, "connected to 0 of 2 other members") {
		t.Errorf("/servingz says %q", why)
	}
	plain := redis.NewClient(&redis.Options{Addr: f.victim.Addr, Password: applicationPassword})
	defer plain.Close()
	must(t, plain.Ping(t.Context()).Err()) // --addr stays open, for operators and for session reads
	f.net.Heal()
	awaitPage(t, f.victim, "/servingz", http.StatusOK)
	f.master(t, f.Nodes...)
}

// failoverCluster is three nodes with Sentinels and a password, whose links can be cut.
type failoverCluster struct {
	*cluster.Cluster
	net    *links.Network
	victim *cluster.Node // the first master
}

func newFailoverCluster(t *testing.T, flags ...string) *failoverCluster {
	t.Helper()
	installPrograms(within(t, 3*time.Minute, "installing the programs"), t)
	f := &failoverCluster{}
	prepared := make(chan struct{})
	f.net = links.New(1, func(socket uint64) (string, bool) {
		<-prepared
		for _, n := range f.Nodes {
			if links.Owns(n.LastPID(), socket) {
				return n.Name, true
			}
		}
		return "", false
	})
	t.Cleanup(func() { must(t, f.net.Close()) })
	f.Cluster = idleCluster(t, cluster.Config{Links: f.net, Sentinel: true, Password: applicationPassword, Flags: flags})
	close(prepared)
	must(t, f.StartAll(within(t, 90*time.Second, "starting the cluster")))
	f.victim = f.master(t, f.Nodes...)
	return f
}

func (f *failoverCluster) others() []*cluster.Node {
	return slices.DeleteFunc(slices.Clone(f.Nodes), func(n *cluster.Node) bool { return n == f.victim })
}

// sentinels returns the addresses of the Sentinels. That of the victim is the first one, which clients prefer.
func (f *failoverCluster) sentinels() []string {
	others := f.others()
	return []string{f.victim.SentinelAddr, others[0].SentinelAddr, others[1].SentinelAddr}
}

// master waits until the Sentinels of some nodes name the same one of these nodes as the master, and returns it. Just after
// a fault they still agree on the victim.
func (f *failoverCluster) master(t *testing.T, asked ...*cluster.Node) *cluster.Node {
	t.Helper()
	var named []string
	at := -1
	until(within(t, time.Minute, "agreeing on a master"), t, func() bool {
		named = nil
		for _, n := range asked {
			s := redis.NewSentinelClient(&redis.Options{Addr: n.SentinelAddr})
			addr, err := s.GetMasterAddrByName(t.Context(), "mymaster").Result()
			must(t, s.Close())
			if err != nil {
				named = append(named, err.Error())
			} else {
				named = append(named, net.JoinHostPort(addr[0], addr[1]))
			}
		}
		at = slices.IndexFunc(asked, func(n *cluster.Node) bool { return n.FailoverAddr == named[0] })
		return at >= 0 && len(slices.Compact(slices.Clone(named))) == 1
	}, func() string { return fmt.Sprint(named) })
	return asked[at]
}

// awaitPage waits until a page answers with a code, and returns its text.
func awaitPage(t *testing.T, n *cluster.Node, path string, want int) string {
	t.Helper()
	var body []byte
	ctx := within(t, time.Minute, "waiting for "+path)
	until(ctx, t, func() bool {
		var code int
		body, code, _ = n.HTTP(ctx, path)
		return code == want
	}, func() string { return string(body) })
	return string(body)
}

func (f *failoverCluster) kill(t *testing.T) { must(t, f.victim.Kill()) }

func (f *failoverCluster) cut(*testing.T) {
	set := map[[2]string]links.Link{}
	for _, n := range f.others() {
		set[[2]string{f.victim.Name, n.Name}], set[[2]string{n.Name, f.victim.Name}] = links.Link{Cut: true}, links.Link{Cut: true}
	}
	f.net.Set(set)
}

// survive starts two applications for each library, one by Sentinel and one through HAProxy, and causes a fault of their node. It
// returns for each application how long after the fault its work went on.
func (f *failoverCluster) survive(t *testing.T, libraries []applicationKind, fault func(*testing.T)) map[string]time.Duration {
	t.Helper()
	awaitPage(t, f.victim, "/leadingz", http.StatusOK) // so HAProxy chooses it
	var all []*application
	for _, l := range libraries {
		bySentinel, byProxy := &application{name: l.name + " by Sentinel"}, &application{name: l.name + " through HAProxy"}
		l.start(t, bySentinel, f.sentinels())
		l.start(t, byProxy, []string{startHAProxy(t, f.Nodes, preferLeader)})
		bySentinel.await(t, time.Time{})
		byProxy.await(t, time.Time{})
		all = append(all, bySentinel, byProxy)
	}
	operator := redis.NewClient(&redis.Options{Addr: f.victim.Addr, Password: applicationPassword})
	defer operator.Close()
	clients, err := operator.ClientList(t.Context()).Result()
	must(t, err)
	for _, at := range []string{f.victim.Addr, f.victim.FailoverAddr} {
		if !strings.Contains(strings.Replace(clients, "laddr="+f.victim.Addr+" ", "", 1), "laddr="+at+" ") { // without the operator
			t.Fatalf("no application uses %s of the victim:\n%s", at, clients)
		}
	}
	fault(t)
	at, took := time.Now(), map[string]time.Duration{}
	for _, a := range all {
		took[a.name] = a.await(t, at)
		t.Logf("%s went on after %v, with %s", a.name, took[a.name].Round(10*time.Millisecond), a.complaints())
	}
	return took
}
