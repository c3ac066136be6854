package node

import "parking/node/internal/private"

func init() {
	private.SizesOf = func(config any) *private.Sizes { return &config.(*Config).sizes }
}
