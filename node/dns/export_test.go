package dns

var (
	OtherServers = fallbackServers
	FirstAnswer  = firstAnswer
)
