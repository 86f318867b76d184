package web

import (
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/front/httpd"
	"github.com/quorddb/quord/internal/front/server"
)

// maxLoginBytes bounds the form with a name and a password.
const maxLoginBytes = 16 << 10

var errNoLogin = &failure{http.StatusUnauthorized, "this console needs the name and the password of a user"}

// admit refuses requests of foreign pages, those that lack a required TLS, and all while the node starts.
func (c *Console) admit(r *http.Request) error {
	switch {
	case isForeign(r):
		return &failure{http.StatusForbidden, "only the console's own pages may use this route"}
	case httpd.ClientOf(r).NeedsCertificate:
		return &failure{http.StatusForbidden, httpd.CertificateRefusal}
	case httpd.ClientOf(r).NeedsTLS:
		return &failure{http.StatusForbidden, "this node requires TLS (--require-tls): use https at the same port"}
	case c.cfg.Server() == nil:
		return &failure{http.StatusServiceUnavailable, "this node is starting, or waits to be admitted to its cluster"}
	}
	return nil
}

// isForeign reports whether a browser says that a request comes from another origin. Over plain HTTP it may only name the origin.
func isForeign(r *http.Request) bool {
	if site := r.Header.Get("Sec-Fetch-Site"); site != "" {
		return site != "same-origin" && site != "none"
	}
	origin := r.Header.Get("Origin")
	return origin != "" && origin != "http://"+r.Host && origin != "https://"+r.Host
}

// checkOpenAccess checks a visitor without a password. The browser must be on a machine that Redis clients may use, and must use one
// of the node's own host names. An IP address is always accepted as a name, because no DNS server can redirect it.
func (c *Console) checkOpenAccess(r *http.Request, v *server.Visitor) error {
	if v.HasPassword {
		return nil
	}
	if named := httpd.ClientOf(r).Named; named.Wanted && c.cfg.Server().NeedsPassword(named) {
		return &failure{http.StatusForbidden, "the client's certificate names no enabled user (--tls-client-user): log in as a user that has a password"}
	}
	if from, _ := netip.ParseAddrPort(r.RemoteAddr); c.cfg.OnlyLoopback && !from.Addr().IsLoopback() {
		return &failure{http.StatusForbidden, "this node has no password, and its --addr is on loopback, so it shows its data only on its own machine"}
	}
	host := strings.TrimSuffix((&url.URL{Host: r.Host}).Hostname(), ".")
	_, err := netip.ParseAddr(host)
	if err == nil || slices.ContainsFunc(c.cfg.Hosts, func(own string) bool { return strings.EqualFold(own, host) }) {
		return nil
	}
	return &failure{http.StatusForbidden, fmt.Sprintf("without a password, this node shows its data only under its own names, and %q is "+
		"none of them: use its IP address, add the name to --tls-name, or set a password", host)}
}

// cookieName has the node's id, because a browser shares cookies between the ports of a host.
func (c *Console) cookieName() string { return "quord-" + c.cfg.NodeID }

func (c *Console) token(r *http.Request) string {
	if cookie, err := r.Cookie(c.cookieName()); err == nil {
		return cookie.Value
	}
	return ""
}

// setCookie stores a token in the browser. An empty one deletes it.
func (c *Console) setCookie(w http.ResponseWriter, r *http.Request, token string) {
	cookie := &http.Cookie{
		Name: c.cookieName(), Value: token, Path: "/console/", HttpOnly: true, SameSite: http.SameSiteStrictMode, Secure: httpd.ClientOf(r).Encrypted,
	}
	if token == "" {
		cookie.MaxAge = -1
	}
	http.SetCookie(w, cookie)
}

// visitor returns the user of a request: the one who has logged in, or the default user if it needs no password.
func (c *Console) visitor(r *http.Request) (*server.Visitor, error) {
	v, _ := c.logins.find(c.token(r))
	if client := httpd.ClientOf(r); v == nil && !c.cfg.Server().NeedsPassword(client.Named) {
		v = c.cfg.Server().Visit(client.Addr)
	}
	if v == nil {
		return nil, errNoLogin
	}
	return v, c.checkOpenAccess(r, v)
}

// identity describes a visitor to the page. User is empty if the visitor must log in.
type identity struct {
	Node     string `json:"node"`
	User     string `json:"user"`
	LoggedIn bool   `json:"logged_in"`
	// Ended is the reason why the browser's login has ended, or "".
	Ended string `json:"ended"`
}

func (c *Console) session(w http.ResponseWriter, r *http.Request) error {
	login, ended := c.logins.find(c.token(r))
	id := identity{Node: c.cfg.NodeID, LoggedIn: login != nil, Ended: ended}
	switch v, err := c.visitor(r); {
	case err == nil && len(c.streams) == maxStreams: // a page cannot read the error of a stream
		return errManyPages
	case err == nil:
		id.User = display(v.Name())
	case v != nil:
		return err
	}
	reply(w, http.StatusOK, id)
	return nil
}

func (c *Console) login(w http.ResponseWriter, r *http.Request) error {
	r.Body = http.MaxBytesReader(w, r.Body, maxLoginBytes)
	if err := r.ParseForm(); err != nil {
		return &failure{http.StatusBadRequest, "the form cannot be read: " + err.Error()}
	}
	v := c.cfg.Server().VisitAs(r.Context(), r.PostForm.Get("user"), r.PostForm.Get("password"), httpd.ClientOf(r).Addr)
	if v == nil {
		return &failure{http.StatusUnauthorized, "the name or the password is wrong, or the user is disabled"}
	}
	if err := c.checkOpenAccess(r, v); err != nil {
		return err
	}
	c.logins.remove(c.token(r))
	c.setCookie(w, r, c.logins.add(v))
	reply(w, http.StatusOK, identity{Node: c.cfg.NodeID, User: display(v.Name()), LoggedIn: true})
	return nil
}

func (c *Console) logout(w http.ResponseWriter, r *http.Request) error {
	c.logins.remove(c.token(r))
	c.setCookie(w, r, "")
	reply(w, http.StatusOK, identity{Node: c.cfg.NodeID})
	return nil
}
