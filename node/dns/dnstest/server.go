// Package dnstest provides a DNS server for tests. Its records and failure mode can be changed while it runs.
package dnstest

import (
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/miekg/dns"
)

// A Mode selects how a [Server] responds to queries.
type Mode int

const (
	Answer  Mode = iota // respond normally, with NXDOMAIN for unknown names
	Silent              // never respond
	Fail                // respond with SERVFAIL
	NoTCP               // respond only over UDP, truncating long responses
	Nothing             // respond with NOERROR and no records
	Garbage             // respond with invalid bytes
)

// A Server serves DNS over UDP and TCP. It is safe for concurrent use.
type Server struct {
	Addr string // HOST:PORT

	mu         sync.Mutex
	records    []dns.RR
	mode       Mode
	modeByType map[uint16]Mode // overrides mode for some query types
	queries    map[string]int  // keyed by network
}

// Start starts a server on a loopback address, and stops it when the test ends.
func Start(t testing.TB) *Server {
	t.Helper()
	for range 20 { // the matching TCP port may be taken
		udp, err := net.ListenPacket("udp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		if tcp, err := net.Listen("tcp", udp.LocalAddr().String()); err == nil {
			return Serve(t, udp, tcp)
		}
		udp.Close()
	}
	t.Fatal("found no port that is free for UDP and TCP")
	return nil
}

// Serve is like [Start], but takes ownership of the given sockets.
func Serve(t testing.TB, udp net.PacketConn, tcp net.Listener) *Server {
	t.Helper()
	s := &Server{Addr: udp.LocalAddr().String(), modeByType: make(map[uint16]Mode), queries: make(map[string]int)}
	for network, d := range map[string]*dns.Server{"udp": {PacketConn: udp}, "tcp": {Listener: tcp}} {
		d.Handler = dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) { s.answer(network, w, q) })
		started := make(chan struct{})
		d.NotifyStartedFunc = func() { close(started) }
		go func() { _ = d.ActivateAndServe() }()
		<-started
		t.Cleanup(func() { _ = d.Shutdown() })
	}
	return s
}

// Set replaces all records. Each is a zone file line, such as "lot.test. A 127.0.0.2".
func (s *Server) Set(records ...string) {
	var parsed []dns.RR
	for _, text := range records {
		r, err := dns.NewRR(text)
		if err != nil {
			panic(err)
		}
		r.Header().Ttl = 0
		parsed = append(parsed, r)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.records = parsed
}

// SetMode sets the mode for the given query types, such as "SRV", or for all queries if none are given.
func (s *Server) SetMode(m Mode, types ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(types) == 0 {
		s.mode = m
		clear(s.modeByType)
	}
	for _, t := range types {
		s.modeByType[dns.StringToType[t]] = m
	}
}

// Queries returns the number of queries received over "udp" or "tcp".
func (s *Server) Queries(network string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.queries[network]
}

func (s *Server) answer(network string, w dns.ResponseWriter, q *dns.Msg) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queries[network]++
	question := q.Question[0]
	mode, ok := s.modeByType[question.Qtype]
	if !ok {
		mode = s.mode
	}
	m := new(dns.Msg).SetReply(q)
	m.RecursionAvailable = true // otherwise clients try another server after an empty response
	dropsTCP := mode == NoTCP && network == "tcp"
	switch {
	case mode == Silent || dropsTCP:
		return
	case mode == Garbage:
		_, _ = w.Write([]byte("\x00nonsense"))
		return
	case mode == Fail:
		m.Rcode = dns.RcodeServerFailure
	case mode != Nothing:
		m.Rcode = dns.RcodeNameError
		for _, r := range s.records {
			if !strings.EqualFold(r.Header().Name, question.Name) {
				continue
			}
			m.Rcode = dns.RcodeSuccess
			if r.Header().Rrtype == question.Qtype {
				m.Answer = append(m.Answer, r)
			}
		}
	}
	if network == "udp" {
		m.Truncate(dns.MinMsgSize)
	}
	_ = w.WriteMsg(m)
}
