package fault

func (t *Table) Effect(l Link) Effect { return combinedEffect(t.Faults(), l) }
