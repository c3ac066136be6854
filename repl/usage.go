package repl

import (
	"cmp"
	"slices"

	"parking/lot"
	"parking/repl/spelling"
)

// CheckUsage validates a line without a node. It catches unknown commands and options, wrong argument counts and most
// unknown keywords. A line that passes can still fail when it runs, for example by naming a gate that doesn't exist.
func (l CommandLine) CheckUsage() error {
	if l.Command == nil {
		return l.Err
	}
	if err := l.Command.checkArguments(l); err != nil {
		return err
	}
	if l.Name() == "await" || l.Name() == "gate" {
		l.Args = mapSlice(l.Args, func(arg string) string { // as normalizePlates would in an empty lot
			return spelling.NormalizePlate(arg, func(string) bool { return false })
		})
	}
	switch l.Name() {
	case "await":
		condition, _, err := l.splitTimeout()
		if err != nil {
			return err
		}
		_, err = new(call).parseCondition(condition)
		return err
	case "gate":
		g, err := parseNumber(l.Args[0], "a gate")
		return cmp.Or(err, checkGateVerb(lot.GateID(g), l.Args[1], l.Args[2:]))
	case "link":
		args := withoutKeep(l.Args)
		_, linkErr := parseLink(args[0])
		_, effectErr := parseEffect(args[1:])
		return cmp.Or(linkErr, effectErr)
	case "set":
		if !slices.Contains(settingNames, l.Args[0]) {
			return unknownSettingError(l.Args[0])
		}
	case "time", "events":
		return checkOnOff(l)
	}
	return nil
}
