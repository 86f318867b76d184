package main

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/quorddb/quord/examples/internal/rig"
	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/links"
)

func TestMain(m *testing.M) { rig.Main(m, main) }

// The leader is cut off, and both sides change the cart. The lone node is killed before anybody else knows its items. They
// still reach the cart.
func TestBothSidesOfAPartition(t *testing.T) {
	short.Skip(t, short.RealTime)
	t.Parallel()
	c, network := linkedCluster(t)
	shops := map[*cluster.Node]string{}
	for _, n := range c.Nodes {
		shops[n] = rig.Serve(t, "-quord", n.Addr) + "/carts/ada"
	}
	change(t, shops[c.Nodes[0]], "add", "tea")
	change(t, shops[c.Nodes[0]], "add", "salt")

	lone := rig.Leader(t, c, prefix+"ada")
	rig.Eventually(t, func() error { return shows(shops[lone], "1 × salt, 1 × tea") })
	var other *cluster.Node
	cut := map[[2]string]links.Link{}
	for _, n := range c.Nodes {
		if n != lone {
			other = n
			cut[[2]string{lone.Name, n.Name}], cut[[2]string{n.Name, lone.Name}] = links.Link{Cut: true}, links.Link{Cut: true}
		}
	}
	network.Set(cut)
	for n, up := range map[*cluster.Node]int{lone: 1, other: 2} { // writes in the first seconds may be uncertain
		_, err := c.WaitStatus(rig.Within(t), n, func(s admin.Status) bool { return s.Nodes.Up == up })
		rig.Must(t, err)
	}
	rig.Eventually(t, func() error {
		if l, err := c.Lookup(t.Context(), other, prefix+"ada"); err != nil || l.Leader == nil || l.Leader.Addr == lone.Addr {
			return fmt.Errorf("the majority has no leader of its own (%v)", err)
		}
		return nil
	})
	change(t, shops[lone], "add", "tea")
	change(t, shops[lone], "add", "milk")
	change(t, shops[lone], "remove", "salt")
	change(t, shops[other], "add", "tea")
	change(t, shops[other], "add", "bread")
	rig.Must(t, shows(shops[lone], "1 × milk, 2 × tea"))
	rig.Eventually(t, func() error { return shows(shops[other], "1 × bread, 1 × salt, 2 × tea") })

	rig.Must(t, lone.Kill())
	change(t, shops[other], "add", "tea")
	network.Heal()
	rig.Must(t, lone.Start())
	rig.Must(t, lone.WaitReady(rig.Within(t)))
	for _, shop := range shops {
		rig.Eventually(t, func() error { return shows(shop, "1 × bread, 1 × milk, 4 × tea") })
	}
}

// Names stay text, and bad ones are refused.
func TestNames(t *testing.T) {
	t.Parallel()
	shop := rig.Serve(t) + "/carts/%3Cb%3E"
	change(t, shop, "add", `"><b>`)
	rig.Must(t, shows(shop, "1 × &#34;&gt;&lt;b&gt;"))
	if page := rig.Get(shop); strings.Contains(page, "<b>") {
		t.Errorf("a name has become markup:\n%s", page)
	}
	for _, form := range []url.Values{{}, {"add": {"a\nb"}}, {"add": {strings.Repeat("x", 101)}}, {"add": {"a"}, "remove": {"b"}}} {
		if got := rig.Text(rig.Client.PostForm(shop, form)); !strings.HasPrefix(got, "400 ") {
			t.Errorf("%v: %q", form, got)
		}
	}
}

// linkedCluster starts three nodes whose connections can be cut.
func linkedCluster(t *testing.T) (*cluster.Cluster, *links.Network) {
	var c *cluster.Cluster
	prepared := make(chan struct{})
	network := links.New(1, func(socket uint64) (string, bool) {
		<-prepared
		for _, n := range c.Nodes {
			if links.Owns(n.LastPID(), socket) {
				return n.Name, true
			}
		}
		return "", false
	})
	t.Cleanup(func() { rig.Must(t, network.Close()) })
	c, err := cluster.New(cluster.Config{Tablets: 4, Links: network})
	rig.Must(t, err)
	t.Cleanup(func() { rig.Must(t, c.Remove()) })
	close(prepared)
	rig.Must(t, c.StartAll(rig.Within(t)))
	return c, network
}

func change(t *testing.T, shop, verb, item string) {
	t.Helper()
	if got := rig.Text(rig.Client.PostForm(shop, url.Values{verb: {item}})); got != "303 " {
		t.Fatalf("%s %s: %q", verb, item, got)
	}
}

var itemLine = regexp.MustCompile(`\d+ × .*`)

func shows(shop, want string) error {
	page := rig.Get(shop)
	if got := strings.Join(itemLine.FindAllString(page, -1), ", "); got != want {
		return fmt.Errorf("the cart has %q, want %q:\n%s", got, want, page)
	}
	return nil
}
