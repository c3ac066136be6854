package host

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"time"

	"parking/node"
	"parking/node/core/join"
	"parking/node/member"
	"parking/repl/settings"
)

// A first node has no --join, so after a restart it depends on the members on other machines to dial it. While it has any,
// it keeps a marker fresh that tells its next process to wait for them. The marker is in the state directory, because the
// runtime directory doesn't survive a reboot.

// markerPath returns "" if there is no state directory.
func (h *Node) markerPath() string {
	state, _, err := h.settings.StateDir()
	if err != nil {
		return ""
	}
	return filepath.Join(state, "members", h.Cluster()+"."+h.Name())
}

// markerText identifies the node that the members will dial and accept.
func (h *Node) markerText() string {
	return h.Mux.Addr().String() + " " + h.directory.id().Fingerprint + "\n"
}

// hadRemoteMembers reports whether members on other machines may still be dialling an earlier process of this node.
func (h *Node) hadRemoteMembers() bool {
	info, err := os.Stat(h.markerPath())
	if err != nil || time.Since(info.ModTime()) > join.RedialWindow {
		return false
	}
	text, _ := os.ReadFile(h.markerPath())
	return string(text) == h.markerText()
}

// recordRemoteMembers keeps the marker up to date until ctx is done. It is best effort.
func (h *Node) recordRemoteMembers(ctx context.Context) {
	path := h.markerPath()
	s := h.settings
	isVisitor := s.HasCommand() && len(s.Join) > 0
	if path == "" || isVisitor || s.Seeds != nil {
		return
	}
	isRemote := func(m node.Member) bool { return m.Status != member.Left && !m.Self && !join.IsLocal(m.Addr) }
	for ctx.Err() == nil {
		membersChanged := h.View.Changed()
		cookieChanged := h.directory.cookieChanged.Next()
		if slices.ContainsFunc(h.View.All(), isRemote) {
			_ = settings.MakeUserDir(filepath.Dir(path))
			_ = os.WriteFile(path, []byte(h.markerText()), 0o600)
			settings.InheritOwner(path)
		}
		select {
		case <-ctx.Done():
		case <-membersChanged:
		case <-cookieChanged:
		case <-time.After(refreshInterval):
		}
	}
}
