package repl

var storyCommand = &Command{
	Name: "story",
	Help: "this session as a script",
	More: `"story" prints a scripted session with the commands of all nodes. "parking story FILE" saves it, and ` +
		`"parking demo FILE" plays it.`,
	group:         compareAndCheck,
	run:           showStory,
	hasLongAnswer: true,
}

func showStory(c *call) (answer, error) {
	text, err := c.node.Story(c.ctx)
	if err != nil {
		return answer{}, err
	}
	return answer{object{{"session", text}}, text}, nil
}
