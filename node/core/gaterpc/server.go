package gaterpc

import (
	"context"
	"errors"
	"log/slog"

	"connectrpc.com/connect/v2"

	"parking/gates"
	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/wire"
	"parking/node/core/peer"
	"parking/node/core/replica"
	"parking/node/event"
)

const (
	// serveTimeout bounds the handling of a request. It is shorter than the caller's timeout, to leave time for the
	// reply.
	serveTimeout   = gates.CallTimeout * 3 / 4
	catchUpTimeout = gates.CallTimeout / 4
)

// A Server handles other nodes' requests for the local gates.
type Server struct {
	Gates   *gates.Controller
	Replica *replica.Store
	Ledger  Merger
	Bus     *event.Bus
	Log     *slog.Logger
}

// Pass sends a vehicle through a local gate, after briefly trying to catch up with the caller.
func (s Server) Pass(ctx context.Context, req *wire.PassRequest) (*wire.PassReply, error) {
	g := lot.GateID(req.GetGate())
	caller := peer.Caller(ctx).Name
	plate, err := lot.ParsePlate(req.GetPlate())
	if err != nil {
		return &wire.PassReply{Result: encodeResult(g, err)}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, serveTimeout)
	defer cancel()
	theirs, err := crdt.DecodeVersion(req.GetVersion())
	if err != nil {
		return nil, connect.NewError(connect.CodeInvalidArgument, err.Error())
	}
	s.catchUp(ctx, caller, theirs)
	s.Ledger.Pace(ctx)
	receipt, err := s.Gates.Supervisor.Pass(ctx, g, gates.Passage{Plate: plate, Out: req.GetOut(), For: caller})
	s.emitSent(receipt)
	return &wire.PassReply{Result: encodeResult(g, err), Delta: receipt.Delta}, nil
}

// catchUp waits until the local replica covers the caller's version vector, so that the gate doesn't contradict what
// the caller has just seen. It gives up after catchUpTimeout, favouring availability over consistency.
func (s Server) catchUp(ctx context.Context, caller string, theirs crdt.Version) {
	if s.Replica.Covers(theirs) {
		return
	}
	s.Ledger.RequestPull(caller)
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	caughtUp := s.Replica.WaitUntil(ctx, func(d *crdt.Document) bool { return d.Covers(theirs) })
	if !caughtUp {
		s.Log.Info("a gate decides without all changes that its caller has", "caller", caller)
	}
}

// emitSent reports a reply's delta, if any, on the event bus.
func (s Server) emitSent(r lot.Receipt) {
	if len(r.Delta) > 0 {
		s.Bus.Sent.Emit(event.Sent{Via: event.Answer, Deltas: 1, Changes: int(r.Last - r.First + 1), Bytes: len(r.Delta)})
	}
}

// Take completes a handover by claiming and starting a gate that the caller has stopped.
func (s Server) Take(ctx context.Context, req *wire.TakeRequest) (*wire.TakeReply, error) {
	ctx, cancel := context.WithTimeout(ctx, serveTimeout)
	defer cancel()
	g := lot.GateID(req.GetGate())
	claim, err := s.take(ctx, peer.Caller(ctx).Name, g, req)
	s.emitSent(claim)
	return &wire.TakeReply{Result: encodeResult(g, err), Delta: claim.Delta}, nil
}

// take refuses the gate unless it can first catch up with the caller, so that the new owner knows everything the gate
// has recorded.
func (s Server) take(ctx context.Context, caller string, g lot.GateID, req *wire.TakeRequest) (claim lot.Receipt, err error) {
	theirs, err := crdt.DecodeVersion(req.GetVersion())
	if err != nil {
		return claim, err
	}
	if err := s.Gates.Ready(ctx); err != nil {
		return claim, err
	}
	if err := lot.CheckGate(g, s.Replica.Gates()); err != nil {
		return claim, err
	}
	self := s.Replica.Self().Node()
	if !s.Replica.Covers(theirs) {
		if err := s.Ledger.PullFrom(ctx, caller); err != nil {
			return claim, lot.Refuse(lot.Refused, "%s could not catch up with %s: %v", self, caller, peer.Cause(err))
		}
		if !s.Replica.Covers(theirs) {
			return claim, lot.Refuse(lot.Refused, "%s lacks changes that gate %d has recorded on %s; try again", self, g, caller)
		}
	}
	return s.Gates.Take(ctx, caller, g, peer.Clip(req.GetReason()))
}

// Order crashes a local gate or hands it over to another node.
func (s Server) Order(ctx context.Context, req *wire.OrderRequest) (*wire.OrderReply, error) {
	ctx, cancel := context.WithTimeout(ctx, serveTimeout)
	defer cancel()
	g := lot.GateID(req.GetGate())
	var claim lot.Receipt
	var err error
	switch o := req.GetOrder().(type) {
	case *wire.OrderRequest_Crash:
		err = s.Gates.Supervisor.Crash(ctx, g)
	case *wire.OrderRequest_MoveTo:
		claim, err = s.Gates.HandOver(ctx, g, o.MoveTo, peer.Clip(req.GetReason()))
	default:
		err = lot.Refuse(lot.Usage, "%s does not know this request; give all nodes the same version of parking", s.Replica.Self().Node())
	}
	return &wire.OrderReply{Result: encodeResult(g, err), Delta: claim.Delta}, nil
}

func encodeResult(g lot.GateID, err error) *wire.Result {
	if errors.Is(err, gates.ErrElsewhere) {
		return &wire.Result{Elsewhere: true}
	}
	return peer.EncodeResult(gates.Refusal(g, err))
}
