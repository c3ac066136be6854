package node

import (
	"parking/node/event/news"
	"parking/node/internal/private"
	"parking/node/lab/history"
)

func init() {
	private.SizesOf = func(config any) *private.Sizes { return &config.(*Config).sizes }
	private.FeedOf = func(node any) *news.Feed { return node.(*Node).feed }
	private.HistoryOf = func(node any) *history.Log { return node.(*Node).auditor.History }
}
