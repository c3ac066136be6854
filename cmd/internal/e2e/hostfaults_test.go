//go:build long

package e2e

import (
	"fmt"
	"strings"
)

// A faultMethod injects a fixed set of faults, using either packet filters or parking's commands.
type faultMethod struct {
	name      string
	partition func(*hostCluster) error // separates larry from gary and harry
	oneWay    func(*hostCluster) error // drops all packets from larry to gary
	silence   func(*hostCluster) error // drops all packets that larry sends
	loss      func(*hostCluster) error // drops 30% of packets on every link
	powerOff  func(*hostCluster) error // disconnects gary and kills its node
	heal      func(*hostCluster) error
}

func packetFilters() faultMethod {
	each := func(c *hostCluster, rules map[string]string) error {
		for _, name := range hostNames {
			if err := c.filter(name, rules[name]); err != nil {
				return err
			}
		}
		return nil
	}
	drop := func(c *hostCluster, from ...string) string {
		for i, name := range from {
			from[i] = c.ip(name)
		}
		return "ip saddr { " + strings.Join(from, ", ") + " } drop"
	}
	return faultMethod{
		name: "packet filters",
		partition: func(c *hostCluster) error {
			return each(c, map[string]string{
				"larry": drop(c, "gary", "harry"), "gary": drop(c, "larry"), "harry": drop(c, "larry"),
			})
		},
		oneWay: func(c *hostCluster) error { return each(c, map[string]string{"gary": drop(c, "larry")}) },
		silence: func(c *hostCluster) error {
			return each(c, map[string]string{"gary": drop(c, "larry"), "harry": drop(c, "larry")})
		},
		loss: func(c *hostCluster) error {
			const some = "iif eth0 numgen random mod 100 < 30 drop"
			return each(c, map[string]string{"larry": some, "gary": some, "harry": some})
		},
		powerOff: func(c *hostCluster) error { return c.powerOff("gary") },
		heal:     func(c *hostCluster) error { return each(c, nil) },
	}
}

// promptCommands injects faults with parking's own commands, run at larry.
func promptCommands() faultMethod {
	atLarry := func(lines ...string) func(*hostCluster) error {
		return func(c *hostCluster) error {
			for _, line := range lines {
				if err := c.hosts["larry"].ask(line, nil); err != nil {
					return fmt.Errorf("%s: %w", line, err)
				}
			}
			return nil
		}
	}
	return faultMethod{
		name:      "at the prompt",
		partition: atLarry("partition larry | gary harry"),
		oneWay:    atLarry("link larry>gary cut"),
		silence:   atLarry("link larry>gary cut", "link larry>harry cut"),
		loss:      atLarry("link larry<>gary drop 30%", "link gary<>harry drop 30%", "link harry<>larry drop 30%"),
		powerOff: func(c *hostCluster) error {
			if err := atLarry("isolate gary")(c); err != nil {
				return err
			}
			return c.kill("gary")
		},
		heal: atLarry("heal"),
	}
}
