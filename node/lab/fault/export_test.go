package fault

// Effect returns the combined effect of all faults on l.
func (t *Table) Effect(l Link) Effect { return combinedEffect(t.Faults(), l) }
