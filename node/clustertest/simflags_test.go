package clustertest

import "flag"

// Flags of the simulations. By default, each simulation takes a few seconds and prints its seed.
var (
	simFull     = flag.Bool("sim.full", false, "run each cluster test with all its seeds, not with a fifth of them")
	simSeed     = flag.Uint64("sim.seed", 0, "seed of the simulations (0: see testkit.Seed)")
	simRounds   = flag.Int("sim.rounds", 0, "number of rounds of the simulations of raft and of faults (0: a few)")
	simDuration = flag.Duration("sim.duration", 0, "simulated time of the node simulation (0: less than a minute)")
)
