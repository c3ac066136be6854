package news

// HasFollowers reports whether the feed passes events to a Follower.
func (f *Feed) HasFollowers() bool { return f.followers.HasListeners() }
