package fault

import "context"

func (t *Table) Effect(l Link) Effect { return combinedEffect(t.Faults(), l) }

func (c *Controller) HealProcesses(ctx context.Context, which Selection) (resumed, clocks []string, err error) {
	return c.healProcesses(ctx, which)
}
