package server

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/front/operator"
)

// StopMode tells whether a stop saves.
type StopMode int

// The modes.
const (
	// StopPlain makes an unasked save, if there are save points.
	StopPlain StopMode = iota
	// StopSaving saves, or fails.
	StopSaving
	// StopNotSaving saves nothing.
	StopNotSaving
)

const (
	// endCutWithin bounds the wait for the end of a backup's cut.
	endCutWithin = time.Second
	// checkClientsEvery is the interval at which a stop looks for sessions that have not ended yet.
	checkClientsEvery = 2 * time.Millisecond
)

// Finish makes the last save, unless a SHUTDOWN has. That has no limit of time. Finish returns an error if the latest save has failed,
// unless the user has asked for a stop without one. d may be nil.
func (d *Dump) Finish() error {
	if d == nil || d.srv == nil {
		return nil
	}
	_ = d.Stop(d.srv.stopping, d.cfg.OnSignal()) // failure has the error of a save
	d.stopTurn <- struct{}{}
	defer func() { <-d.stopTurn }()
	if err := d.latestFailure(); err != nil && !d.waived {
		return fmt.Errorf("%w\nthe node has all writes, but the files of Redis lack the latest ones. Before you go back to Redis, "+
			"run this command once with QUORD_SAVE_AND_EXIT=true. QUORD_AUTO_SAVE=false turns automatic saves off", err)
	}
	return nil
}

func (d *Dump) latestFailure() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.failure
}

// Stop ends the connections of all clients, and then makes the last save. So the files have every acknowledged write. Unless Stop
// returns an error, the node must stop, and later calls save nothing. d may be nil.
func (d *Dump) Stop(ctx context.Context, mode StopMode) error {
	if d == nil {
		return nil
	}
	select {
	case d.stopTurn <- struct{}{}:
		defer func() { <-d.stopTurn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if d.stopped && mode == StopSaving && !d.HasAllWrites() {
		return errors.New("this node is stopping")
	}
	if d.stopped {
		return nil
	}
	if mode == StopNotSaving || mode == StopPlain && len(d.cfg.Points) == 0 {
		d.stopped, d.waived = true, mode == StopNotSaving
		return nil
	}
	s := d.srv
	s.cfg.Saver.CancelAll() // the clients that wait for it get their replies
	admit := s.DismissClients()
	s.cfg.Saver.CancelAll()
	d.endCut()
	if mode == StopSaving {
		if err := d.saveNow(operator.ForSave); err != nil {
			admit()
			return err
		}
	} else if d.cfg.Unsaved() && !d.HasAllWrites() || d.cfg.LacksFile() || d.latestFailure() != nil {
		_ = d.saveNow(operator.Unasked) // Finish returns the error
	}
	d.stopped = true
	return nil
}

// endCut ends the cut of a dismissed client's backup. A save would wait a minute for that.
func (d *Dump) endCut() {
	d.mu.Lock()
	id := d.cut
	d.mu.Unlock()
	if id == "" {
		return
	}
	conn := d.srv.ConnectSetup()
	defer conn.Close()
	// After an error, the cut ends by its silence.
	_ = conn.SetDeadline(time.Now().Add(endCutWithin))
	if _, err := fmt.Fprintf(conn, "QUORD.BACKUP END %s\r\n", id); err == nil {
		_, _ = bufio.NewReader(conn).ReadString('\n')
	}
}

// saveNow waits for a save, and keeps its error also if it was interrupted.
func (d *Dump) saveNow(why operator.Reason) error {
	s := d.srv
	s.cfg.Log.Info("saving the files of Redis before the stop, however long that takes")
	save, err := s.cfg.Saver.Begin(why, s.savedAt)
	if err == nil {
		err = save.Wait(s.stopping)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.failure = err
	return err
}

// DismissClients lets all clients finish their batches within CloseTimeout, and closes their connections. It spares clients that wait in
// SHUTDOWN or QUORD.LEAVE, and those of ConnectSetup. New connections wait until admit is called, or until the server closes.
func (s *Server) DismissClients() (admit func()) {
	admitted := make(chan struct{})
	s.mu.Lock()
	s.admitted = admitted
	s.mu.Unlock()
	spared := func(c *session) bool {
		return c.addr == string(setupAddr) || c.shutsDown.Load() || s.sessionOf(c.id) != c
	}
	clients := slices.DeleteFunc(s.all(), spared)
	for _, c := range clients {
		c.drain()
	}
	ticker := time.NewTicker(checkClientsEvery)
	defer ticker.Stop()
	for end := time.Now().Add(s.cfg.CloseTimeout); len(clients) > 0 && time.Now().Before(end); clients = slices.DeleteFunc(clients, spared) {
		<-ticker.C
	}
	for _, c := range clients {
		c.disconnect()
	}
	return func() {
		s.mu.Lock()
		s.admitted = nil
		s.mu.Unlock()
		close(admitted)
	}
}

// awaitAdmission holds a new connection back while the clients are dismissed. The caller holds mu, which is released meanwhile.
func (s *Server) awaitAdmission(conn net.Conn) {
	for s.admitted != nil && !s.closing && conn.RemoteAddr() != setupAddr {
		admitted := s.admitted
		s.mu.Unlock()
		select {
		case <-admitted:
		case <-s.stopping.Done():
		}
		s.mu.Lock()
	}
}
