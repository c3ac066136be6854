//go:build long

package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"

	"parking/lot"
)

// A nodeView queries one node for its view of the cluster, hiding how the test reaches that node.
type nodeView struct {
	t    testing.TB
	name string
	run  func(line string, out io.Writer) error // runs a command and writes its JSON answer to out
}

func (v *nodeView) ask(line string, answer any) error {
	var out bytes.Buffer
	if err := v.run(line, &out); err != nil {
		return err
	}
	if answer == nil {
		return nil
	}
	return json.Unmarshal(out.Bytes(), answer)
}

func (v *nodeView) mustRun(line string) {
	v.t.Helper()
	if err := v.ask(line, nil); err != nil {
		v.t.Fatalf("running %q on %s: got %v, want success", line, v.name, err)
	}
}

// outcome runs a command and returns "ok", or the error code if the command fails.
func (v *nodeView) outcome(line string) string {
	err := v.ask(line, nil)
	if err == nil {
		return "ok"
	}
	v.t.Logf("%s> %s: %v", v.name, line, err)
	return string(lot.CodeOf(err))
}

// get runs a command and decodes its JSON output into answer. An error fails the test without stopping it.
func (v *nodeView) get(line string, answer any) {
	v.t.Helper()
	if err := v.ask(line, answer); err != nil {
		v.t.Errorf("running %q on %s: got %v, want a JSON answer", line, v.name, err)
	}
}

// aliveNodes returns the members that the node considers alive, separated by spaces.
func (v *nodeView) aliveNodes() string {
	var all struct {
		Members []struct{ Name, Status string }
	}
	v.get("members", &all)
	var alive []string
	for _, m := range all.Members {
		if m.Status == "alive" {
			alive = append(alive, m.Name)
		}
	}
	return strings.Join(alive, " ")
}

// gateOwners returns each gate's owner in gate order, as in "larry gary+harry! gary". A "!" marks a gate that isn't
// running on exactly one node.
func (v *nodeView) gateOwners() string {
	var all struct {
		Gates []struct {
			Owners []string
			State  string
		}
	}
	v.get("gates", &all)
	var on []string
	for _, g := range all.Gates {
		where := strings.Join(g.Owners, "+")
		if g.State != "running" {
			where += "!"
		}
		on = append(on, where)
	}
	return strings.Join(on, " ")
}

type readAnswer struct {
	Digest   string
	Vehicles []struct {
		Plate     string
		Conflicts []struct{}
	}
}

func (v *nodeView) read() (r readAnswer) {
	v.t.Helper()
	v.get("read", &r)
	return r
}

func (v *nodeView) digest() string { return v.read().Digest }

// unknownPrefix marks the plates of vehicles that may or may not end up in the lot, because a fault can interrupt the
// command that admits them.
const unknownPrefix = "MAYBE"

// plates returns the plates in the node's lot, except those starting with unknownPrefix. A plate with conflicts has
// their count appended, as in "BOTH+1".
func (v *nodeView) plates() string {
	var plates []string
	for _, vehicle := range v.read().Vehicles {
		if n := len(vehicle.Conflicts); n > 0 {
			vehicle.Plate += fmt.Sprintf("+%d", n)
		}
		if !strings.HasPrefix(vehicle.Plate, unknownPrefix) {
			plates = append(plates, vehicle.Plate)
		}
	}
	return strings.Join(plates, " ")
}

func (v *nodeView) unknownPlates() (plates []string) {
	for _, vehicle := range v.read().Vehicles {
		if strings.HasPrefix(vehicle.Plate, unknownPrefix) {
			plates = append(plates, vehicle.Plate)
		}
	}
	return plates
}

// agree reports whether the nodes have equal digests, see the same single owner for each gate, and consider exactly
// these nodes alive.
func agree(all []*nodeView) bool {
	var names []string
	for _, v := range all {
		names = append(names, v.name)
	}
	slices.Sort(names)
	answers := make([][3]string, len(all))
	var asking sync.WaitGroup
	for i, v := range all {
		asking.Go(func() { answers[i] = [3]string{v.aliveNodes(), v.gateOwners(), v.digest()} })
	}
	asking.Wait()
	return answers[0][0] == strings.Join(names, " ") && !strings.Contains(answers[0][1], "!") &&
		!slices.ContainsFunc(answers, func(other [3]string) bool { return other != answers[0] })
}

func equalStates(all []*nodeView) bool {
	want := all[0].digest()
	return !slices.ContainsFunc(all[1:], func(v *nodeView) bool { return v.digest() != want })
}
