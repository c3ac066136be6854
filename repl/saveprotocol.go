package repl

import (
	"bytes"
	"encoding/json"
	"io"
	"strings"

	"parking/lot"
	"parking/repl/internal/lotfile"
)

// This file has the exchange between the terminal that runs "save" and its node.

// saveReportPrefix starts the two internal commands that bracket a save. The terminal first sends it alone, to fetch
// doubtAboutLot. Afterwards it appends the saved digest, so that the node can exit without warning of an unsaved lot.
// The terminal and the node may run different versions, so the prefix must never change.
const saveReportPrefix = "save digest:"

// reportSave tells the node which lot has been saved. After "gary> save", it tells the terminal's own node too. Errors don't
// matter: the file is complete, even if a node is gone or too old to understand.
func (c *call) reportSave(digest string) {
	c.shell.SavedDigest = digest
	for _, session := range []Session{c.shell.Session, c.shell.homeSession()} {
		if session != nil {
			_ = session.Exec(c.ctx, Parse(saveReportPrefix+digest), Options{Format: JSON}, io.Discard, io.Discard)
		}
	}
}

// handleSaveReport is the node side of "save". See saveReportPrefix for the protocol.
func handleSaveReport(c *call) (answer, error) {
	digest, isReport := strings.CutPrefix(c.Text, saveReportPrefix)
	if !isReport {
		return answer{}, lot.Refuse(lot.Usage, `"save" works only at a prompt in a terminal`)
	}
	if digest == "" {
		c.engine.saved.begin(c.node)
		return answer{document: object{{"doubt", c.doubtAboutLot()}}}, nil
	}
	c.engine.saved.finish(c.node, digest)
	return answer{document: success}, nil
}

// versionQuery is an ordinary "status", which nodes of every release answer. The comment marks it for [isSaveProtocol].
const versionQuery = "status # for save"

// queryVersion returns the node's version vector. It omits changes that have arrived after a gap, so a file saved during
// one protects only what came before it.
func (c *call) queryVersion() (lotfile.VersionVector, error) {
	var status struct{ Version lotfile.VersionVector }
	err := c.query(versionQuery, &status)
	return status.Version, err
}

// isSaveProtocol reports whether text is one of this file's internal commands, which live pages don't show.
func isSaveProtocol(text string) bool {
	return text == versionQuery || strings.HasPrefix(text, saveReportPrefix)
}

// query lets a runAtTerminal function run a command on the node and decode its JSON answer into v.
func (c *call) query(command string, v any) error {
	var out bytes.Buffer
	if err := c.shell.Session.Exec(c.ctx, Parse(command), Options{Format: JSON}, &out, io.Discard); err != nil {
		return err
	}
	return json.Unmarshal(out.Bytes(), v)
}
