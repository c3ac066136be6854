package news

func (f *Feed) HasFollowers() bool { return f.followers.HasListeners() }
