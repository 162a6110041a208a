package conf

// Parse is [Load] for a text. file is used only in positions; a nil env means an empty environment.
func Parse(file string, data []byte, env func(string) (string, bool)) (*Document, Problems) {
	return whole(parse(newSources(file), data, env, same))
}

// only returns the source of a configuration that has one file.
func only(text []byte) func(string) []byte { return func(string) []byte { return text } }
