package fault

// HasFaults reports whether heal would find something to end, even if it only affects other nodes.
func (g *Guard) HasFaults() bool { return g.c.hasFaults() || len(g.c.InForce()) > 0 }
