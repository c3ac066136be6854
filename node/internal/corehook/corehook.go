// Package corehook holds what packages node and core share without adding it to the public API. Package core sets the
// hooks during initialisation. Their parameters have type any to avoid an import cycle.
package corehook

import (
	"context"
	"fmt"
	"math/rand/v2"

	"parking/lot"
)

// ClaimRun splits up the Run method of a *core.Node, for a caller that has work of its own to do before and after. run
// is Run, except that it leaves Done open until the caller calls finish. ClaimRun fails if the node has already been run.
var ClaimRun func(node any) (run func(context.Context) error, finish func(), err error)

// CheckConfig adds the problems of a *core.Config to p.
var CheckConfig func(config any, p *Problems)

// FreshRand returns a generator with a random seed.
func FreshRand() *rand.Rand { return rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())) }

// Problems collects the errors in a configuration, so that they can all be reported at once.
type Problems struct {
	Err error // one line that wraps every error, or nil if there are none
}

// Check records err, unless it is nil, as a problem with the named field. It keeps err's [lot.Code].
func (p *Problems) Check(field string, err error) {
	if err != nil {
		p.add(lot.Refuse(lot.CodeOf(err), "Config.%s: %v", field, err))
	}
}

// Require records a problem unless the named field is set. remedy tells the caller where to get a value.
func (p *Problems) Require(field string, isSet bool, remedy string) {
	if !isSet {
		p.add(fmt.Errorf("%s is not set (%s)", "Config."+field, remedy))
	}
}

func (p *Problems) add(err error) {
	if p.Err != nil {
		err = fmt.Errorf("%w; %w", p.Err, err)
	}
	p.Err = err
}
