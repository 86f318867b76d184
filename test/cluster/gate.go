package cluster

import (
	"bytes"
	"io"
	"net"
	"sync"
)

// Gate is a way to a server that makes a program stall at a known command.
type Gate struct {
	net.Listener
	// Reached is closed when the command has come. Open lets it pass.
	Reached <-chan struct{}
	Open    func()
}

// NewGate returns a gate that holds back all bytes with a word until it is opened. The caller opens and closes it.
func NewGate(addr, word string) (*Gate, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	reached, opened := make(chan struct{}), make(chan struct{})
	reach := sync.OnceFunc(func() { close(reached) })
	relay := func(program, server net.Conn) {
		defer server.Close()
		go func() {
			defer program.Close()
			_, _ = io.Copy(program, server) // ends with the connection
		}()
		for b := make([]byte, 64<<10); ; {
			n, err := program.Read(b)
			if bytes.Contains(b[:n], []byte(word)) {
				reach()
				<-opened
			}
			if _, failed := server.Write(b[:n]); err != nil || failed != nil {
				return
			}
		}
	}
	go func() {
		for program, err := l.Accept(); err == nil; program, err = l.Accept() {
			if server, err := net.Dial("tcp", addr); err == nil {
				go relay(program, server)
			} else {
				_ = program.Close() // the program reports that
			}
		}
	}()
	return &Gate{l, reached, sync.OnceFunc(func() { close(opened) })}, nil
}
