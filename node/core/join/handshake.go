package join

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"syscall"
	"time"

	"connectrpc.com/connect"

	"parking/lot"
	"parking/lot/wire"
	"parking/node/core/credential"
	"parking/node/core/hedge"
	"parking/node/core/peer"
)

const (
	helloTimeout  = 3 * peer.MaxRoundTrip  // limits the call Hello on a new connection, which takes three round trips
	replyTimeout  = 500 * time.Millisecond // limits a call to a member
	fallbackDelay = 250 * time.Millisecond // time before greet also tries the next address of a host, as in RFC 8305
)

// The reasons why a handshake fails.
var (
	errUnreachable = errors.New("cannot reach a node")
	errRefused     = errors.New("refused")        // another attempt would fail, too, unless the error is errRotating
	errStranger    = fmt.Errorf("%w", errRefused) // the node has another cookie or cluster, or the name of a member
	errAddress     = fmt.Errorf("%w", errRefused) // the node cannot exchange gossip with this node or with the members
	errRotating    = fmt.Errorf("%w", errRefused) // the cluster is rotating its cookie
	errPartitioned = errors.New("an injected fault cuts the link to that node")
	errSelf        = errors.New("this node itself has answered")
)

// isFinalRefusal reports whether err is a refusal that retrying won't change.
func isFinalRefusal(err error) bool {
	return errors.Is(err, errRefused) && !errors.Is(err, errRotating)
}

// A NameTakenError means that another live node of the cluster has this node's name.
type NameTakenError struct {
	error
	Members []string // names of live members; empty if a node of an old version has refused this one
}

// Unwrap returns the refusal.
func (e *NameTakenError) Unwrap() error { return e.error }

// An UnreachableError means that this node could not join a node in Config.Join. Another attempt may succeed.
type UnreachableError struct{ error }

// Unwrap returns the cause.
func (e *UnreachableError) Unwrap() error { return e.error }

// A handshake is the answer of a node that accepts this one as a member.
type handshake struct {
	*peer.Link
	host  lot.Host
	addr  string // the address that the node announces; Link may use another one
	reply *wire.HelloReply
}

// greet asks the node at addr, as HOST:PORT, whether this node may join. If HOST is a name with several addresses,
// greet tries them one after another, and returns the first answer that accepts this node. The caller must close the
// handshake.
func (j *Joiner) greet(ctx context.Context, addr string) (*handshake, error) {
	addrs, err := resolve(ctx, j.Lookup, addr, j.Addr.Addr())
	if err != nil {
		return nil, err
	}
	var tries []func(context.Context) (*handshake, error)
	for _, at := range addrs {
		tries = append(tries, func(ctx context.Context) (*handshake, error) {
			return j.greetAt(ctx, at, labelOf(addr, at))
		})
	}
	hs, err := hedge.First(ctx, fallbackDelay, tries, func(late *handshake) { late.Close() })
	if several, ok := err.(interface{ Unwrap() []error }); ok {
		err = mostUseful(several.Unwrap())
	}
	return hs, err
}

// mostUseful returns the error that stands for a host whose addresses have all failed.
func mostUseful(errs []error) error {
	return slices.MaxFunc(errs, func(a, b error) int { return cmp.Compare(usefulness(a), usefulness(b)) })
}

// usefulness returns a higher number for an error that tells the user more about the problem.
func usefulness(err error) int {
	switch {
	case errors.Is(err, errUnreachable):
		return 0
	case errors.Is(err, errSelf):
		return 1
	case errors.Is(err, errRotating):
		return 4
	case errors.Is(err, errRefused):
		return 3
	}
	return 2
}

// labelOf names one address of HOST:PORT in an error.
func labelOf(addr string, at netip.AddrPort) string {
	if ipOf(addr).IsValid() {
		return addr
	}
	return fmt.Sprintf("%s (%s)", addr, at.Addr())
}

// resolve returns the addresses of HOST:PORT. Those with the IP version of own come first.
func resolve(ctx context.Context, lookup Lookup, addr string, own netip.Addr) (addrs []netip.AddrPort, err error) {
	if at, err := netip.ParseAddrPort(addr); err == nil { // a lookup would drop a zone, and reject 0.0.0.0
		return []netip.AddrPort{at}, nil
	}
	var port int
	var found []netip.Addr
	host, text, err := net.SplitHostPort(addr)
	if err == nil {
		port, err = net.DefaultResolver.LookupPort(ctx, "tcp", text)
	}
	if err == nil {
		found, err = lookup(ctx, host)
	}
	if err == nil && len(found) == 0 {
		err = errors.New("the name has no address")
	}
	if err != nil {
		return nil, fmt.Errorf("%w at %s: %w", errUnreachable, addr, peer.Cause(err))
	}
	for _, wantSameFamily := range []bool{true, false} {
		for _, a := range found {
			a = a.Unmap()
			isSameFamily := a.Is4() == own.Is4()
			if isSameFamily == wantSameFamily {
				addrs = append(addrs, netip.AddrPortFrom(a, uint16(port)))
			}
		}
	}
	return addrs, nil
}

// greetAt asks the node at one address whether this node may join. label is the address as error texts show it.
func (j *Joiner) greetAt(ctx context.Context, at netip.AddrPort, label string) (_ *handshake, err error) {
	link := peer.NewLink(j.Dialer, j.Credentials, "", at.String())
	defer func() {
		if err != nil {
			link.Close()
		}
	}()
	reply, err := j.firstHello(ctx, link)
	switch {
	case leadsTo(link, j.Self):
		return nil, errSelf
	case errors.Is(err, errPartitioned):
		return nil, err
	case reply == nil:
		return nil, explainHello(err, at, label)
	}
	advertised := at
	if a, err := netip.ParseAddrPort(reply.GetAddr()); err == nil { // a node of an old version does not send its address
		advertised = a
	}
	hs := &handshake{
		Link:  link,
		host:  lot.Host{Node: reply.GetNode(), Incarnation: reply.GetIncarnation()},
		addr:  advertised.String(),
		reply: reply,
	}
	name := hs.host.Node
	if name == j.Self.Node {
		name = "the node at " + label
	}
	if why := j.addressMismatch(endpoint{name, advertised.Addr(), at.Addr().WithZone("")}, false); why != "" {
		return nil, fmt.Errorf("%w: %s", errAddress, why)
	}
	if err != nil {
		return nil, err
	}
	if advertised != at {
		if err := j.dialBack(ctx, hs.host.Node, hs.addr); err != nil {
			return nil, fmt.Errorf("cannot join the node at %s: %w", label, err)
		}
	}
	// The other node has checked that its cluster has no node with this node's name. Now this node checks the
	// other node's name in the same way, because the merged cluster must not have two nodes of one name.
	owner, taken, err := j.nameOwner(ctx, hs.host, hs.addr)
	if err != nil {
		return nil, fmt.Errorf("cannot join the node at %s: %w", label, err)
	}
	if taken {
		return nil, fmt.Errorf("%w: the node at %s is called %s, as is the one at %s; end one of them",
			errStranger, label, hs.host.Node, owner.Addr)
	}
	return hs, nil
}

// leadsTo reports whether the process h has answered on a link. This is how a node recognizes its own address, since
// comparing addresses would miss wildcards and forwarded ports.
func leadsTo(link *peer.Link, h lot.Host) bool {
	id := link.Peer()
	return id.Name == h.Node && id.Incarnation == h.Incarnation
}

// firstHello does the same as hello, but first learns the injected faults, if the other node has any. It returns errPartitioned
// if they separate the two nodes.
func (j *Joiner) firstHello(ctx context.Context, to *peer.Link) (*wire.HelloReply, error) {
	if j.Faults.IsCut(j.View.NameAt(to.Addr())) {
		return nil, errPartitioned
	}
	reply, err := j.callHello(ctx, to, helloTimeout, &wire.HelloRequest{WantsFaults: true})
	name := reply.GetNode()
	if !reply.GetHasFaults() && !j.Faults.IsCut(name) {
		return reply, err
	}
	j.Faults.Ask(ctx, name, to.Addr())
	j.View.AwaitRefresh(ctx) // the view now lists the nodes that the faults name
	if j.Faults.IsCut(name) {
		return nil, errPartitioned
	}
	return j.hello(ctx, to, helloTimeout)
}

// hello asks another node, by the call Hello, whether this node may join. After a refusal it returns the reply and an
// error that wraps errRefused.
func (j *Joiner) hello(ctx context.Context, to *peer.Link, timeout time.Duration) (*wire.HelloReply, error) {
	return j.callHello(ctx, to, timeout, &wire.HelloRequest{})
}

// callHello completes the request with the description of this node, and does the work of hello.
func (j *Joiner) callHello(ctx context.Context, to *peer.Link, timeout time.Duration, req *wire.HelloRequest) (*wire.HelloReply, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	req.Schema = wire.Schema
	req.Ledger = j.Kind
	req.Addr = j.Addr.String()
	req.IsStarting = !j.Life.IsReady()
	reply, err := to.Hello(ctx, connect.NewRequest(req))
	if err != nil {
		return nil, err
	}
	refused := errRefused
	if reply.Msg.GetPassing() {
		refused = errRotating
	}
	if why := reply.Msg.GetRefusal(); why != "" {
		err := fmt.Errorf("%w: %s", refused, why)
		if reply.Msg.GetTaken() != "" {
			err = &NameTakenError{err, reply.Msg.GetMembers()}
		}
		return reply.Msg, err
	}
	return reply.Msg, nil
}

// explainHello returns an error that tells the user why the call Hello has failed.
func explainHello(err error, at netip.AddrPort, label string) error {
	switch {
	case errors.Is(err, credential.ErrReplaced):
		return fmt.Errorf("%w: the node at %s no longer accepts this node's cookie: %w", errStranger, label, peer.Cause(err))
	case errors.Is(err, credential.ErrCluster):
		return fmt.Errorf("%w: the node at %s is in another cluster; give this node the same --cluster", errStranger, label)
	case errors.Is(err, credential.ErrCookie), errors.Is(err, credential.ErrRejected):
		return fmt.Errorf("%w: the node at %s has another cookie; give this node the same --cookie", errStranger, label)
	case connect.IsWireError(err): // the node has answered with an error
		return fmt.Errorf("cannot join the node at %s: %w", label, peer.Cause(err))
	}
	hint := ""
	switch {
	case !at.Addr().IsGlobalUnicast():
	case errors.Is(err, syscall.ECONNREFUSED): // a node at this address probably listens only on its loopback address
		hint = fmt.Sprintf("; a node that was started without --bind is reached from its own machine only: "+
			"start it there with --bind %s", at)
	case errors.Is(err, syscall.EHOSTUNREACH) && runtime.GOOS == "darwin":
		hint = "; check the address, and that System Settings gives this terminal the Local Network permission"
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded), errors.Is(err, syscall.EHOSTUNREACH),
		errors.Is(err, syscall.EHOSTDOWN):
		hint = fmt.Sprintf("; check the address, and whether a firewall lets TCP and UDP through to port %d there", at.Port())
	}
	return fmt.Errorf("%w at %s: %w%s", errUnreachable, label, peer.Cause(err), hint)
}
