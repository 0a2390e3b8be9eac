package cmdline

import "strings"

// EndSentence returns text with a final period, unless it ends with a command, with which the period would be copied.
func EndSentence(text string) string {
	text = strings.TrimSuffix(text, ".")
	if endsWithCommand(text) {
		return text
	}
	return text + "."
}

// JoinSentences ends a message and appends the next sentence. After a command it uses a semicolon, which a shell ignores.
func JoinSentences(message, next string) string {
	message = strings.TrimSuffix(message, ".")
	switch {
	case message == "":
		return next
	case endsWithCommand(message):
		return message + "; " + next
	}
	return message + ". " + next
}

func endsWithCommand(text string) bool {
	all := find(text)
	return len(all) > 0 && all[len(all)-1].end == len(text)
}
