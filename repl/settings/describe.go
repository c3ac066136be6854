package settings

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/jedib0t/go-pretty/v6/text"
	"github.com/spf13/pflag"

	"parking/repl"
)

type settingDescription struct {
	Name   string `json:"name"`
	Value  any    `json:"value"`
	Source string `json:"source"`
	Env    string `json:"env"`
	Help   string `json:"help"`
}

// Describe returns the rows for "parking help config": one per flag, then the runtime and state directories.
func (s *Settings) Describe(flags *pflag.FlagSet) (rows []settingDescription, err error) {
	for _, name := range SettingNames(flags) {
		f := flags.Lookup(name)
		_, help := pflag.UnquoteUsage(f)
		var value any = f.Value.String()
		switch f.Value.Type() {
		case "stringArray":
			value, _ = flags.GetStringArray(name)
		case "int":
			value, _ = flags.GetInt(name)
		case "bool":
			value, _ = flags.GetBool(name)
		}
		row := settingDescription{
			Name:   name,
			Value:  value,
			Source: cmp.Or(s.Sources[name], "default"),
			Env:    EnvVariable(name),
			Help:   help,
		}
		if name == "cookie" {
			row.Value, row.Source = s.describeCookie()
		}
		rows = append(rows, row)
	}
	dir, from, err := s.RuntimeDir()
	if err != nil {
		return nil, err
	}
	state, stateFrom, err := s.StateDir()
	if err != nil {
		state = "(no home directory)"
	}
	rows = append(rows, settingDescription{
		Name:   "runtime-dir",
		Value:  dir,
		Source: from,
		Env:    EnvPrefix + "RUNTIME_DIR",
		Help:   "directory where nodes on this machine find each other (no flag)",
	})
	rows = append(rows, settingDescription{
		Name:   "state-dir",
		Value:  state,
		Source: stateFrom,
		Env:    "XDG_STATE_HOME",
		Help:   "directory for your prompt history (no flag)",
	})
	return rows, nil
}

// describeCookie says where the cookie comes from without revealing it.
func (s *Settings) describeCookie() (value, source string) {
	if s.UsesCookieSetting() {
		return "(given)", s.Sources["cookie"]
	}
	value = "(in the file)"
	path, err := s.Expand(s.CookieFile)
	if err == nil {
		_, err = os.Stat(path)
	}
	if err != nil {
		value = "(not made yet)"
	}
	return value, "cookie-file " + s.CookieFile
}

// WriteSettings prints the result of [Settings.Describe] as JSON or a table. If the table is wider than opt.Width, it
// drops the MEANING column.
func WriteSettings(out io.Writer, settings []settingDescription, opt repl.Options) error {
	if opt.Format == repl.JSON {
		return json.NewEncoder(out).Encode(map[string][]settingDescription{"settings": settings})
	}
	header := []string{"SETTING", "VALUE", "SOURCE", "MEANING"}
	unlimited := repl.Options{Color: opt.Color}
	var rows, short, narrow [][]string
	for _, r := range settings {
		value := fmt.Sprint(r.Value)
		if list, ok := r.Value.([]string); ok {
			value = strings.Join(list, ", ")
		}
		rows = append(rows, []string{r.Name, value, r.Source, r.Help})
		short = append(short, []string{r.Name, value, r.Source})
		narrow = append(narrow, []string{r.Name, value + "   " + r.Source})
	}
	lines := unlimited.RenderTable(header, rows)
	isTooWide := func() bool { return opt.Width > 0 && text.LongestLineLen(lines) > opt.Width }
	if isTooWide() {
		lines = unlimited.RenderTable(header[:3], short)
	}
	if isTooWide() { // only the last column can wrap, so merge the value into it
		lines = opt.RenderTable([]string{"SETTING", "VALUE   SOURCE"}, narrow)
	}
	_, err := io.WriteString(out, lines)
	return err
}
