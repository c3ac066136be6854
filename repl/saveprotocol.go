package repl

import (
	"bytes"
	"encoding/json"
	"io"
	"strings"

	"parking/lot"
	"parking/repl/lotfile"
)

// This file has the exchange between the terminal that runs "save" and its node.

// The terminal and the node may run different versions, so these texts must never change.
const (
	saveQuery    = "save digest:"            // asks whether the node has a reason to doubt its copy
	isCutOff     = "is cut off from the lot" // the only such reason
	versionQuery = "status # for save"       // the comment asks for the dot cloud too
)

// answerSaveQuery is the node side of "save".
func answerSaveQuery(c *call) (answer, error) {
	if c.Text != saveQuery {
		return answer{}, lot.Refuse(lot.Usage, `"save" works only at a prompt in a terminal`)
	}
	doubt := ""
	if c.node.Status().IsCutOff {
		doubt = isCutOff
	}
	return answer{document: object{{"doubt", doubt}}}, nil
}

func (c *call) queryCutOff() (bool, error) {
	var source struct{ Doubt string }
	err := c.query(saveQuery, &source)
	return source.Doubt == isCutOff, err
}

// A nodeVersion is the answer to versionQuery.
type nodeVersion struct {
	Incarnation string
	Version     map[string]uint64
	Cloud       lotfile.Changes
	Lag         uint64
}

func (c *call) queryVersion() (v nodeVersion, err error) {
	err = c.query(versionQuery, &v)
	return v, err
}

// changes returns the changes that the node is known to have.
func (v nodeVersion) changes() lotfile.Changes {
	all := make(lotfile.Changes)
	for replica, last := range v.Version {
		all[replica] = lotfile.UpTo(last).Union(v.Cloud[replica])
	}
	return all
}

// coverage lists every change that the node has, or is empty if the node has gaps but doesn't say what lies beyond them.
func (v nodeVersion) coverage() lotfile.Coverage {
	if v.Lag > 0 && len(v.Cloud) == 0 {
		return lotfile.Coverage{}
	}
	return v.changes().Coverage()
}

// isSaveProtocol reports whether text is one of this file's internal commands, which live pages don't show.
func isSaveProtocol(text string) bool {
	return text == versionQuery || strings.HasPrefix(text, saveQuery)
}

// query lets a runAtTerminal function run a command on the node and decode its JSON answer into v.
func (c *call) query(command string, v any) error {
	var out bytes.Buffer
	if err := c.shell.Session.Exec(c.ctx, Parse(command), Options{Format: JSON}, &out, io.Discard); err != nil {
		return err
	}
	return json.Unmarshal(out.Bytes(), v)
}
