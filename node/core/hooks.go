package core

import (
	"context"

	"parking/node/internal/corehook"
)

func init() {
	corehook.ClaimRun = func(node any) (func(context.Context) error, func(), error) { return node.(*Node).claimRun() }
	corehook.CheckConfig = func(config any, p *corehook.Problems) { config.(*Config).check(p) }
}
