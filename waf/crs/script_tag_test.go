package crs

import (
	"strings"
	"testing"

	"golang.org/x/net/html"
)

func TestAPlaceholderThatBeginsWithScriptPasses(t *testing.T) {
	for _, placeholder := range []string{"<script_name>", "<script-path>", "<scriptfile>", "<SCRIPT_DIR>", "<script1>"} {
		text := "You can run the file " + placeholder + " that you have written, and then read its output."
		for _, r := range withArgument("/api/chat", "content", text) {
			judge(t, r, false)
		}
	}
}

// The judge is an HTML tokenizer, which gets every byte after the name.
func TestEveryScriptElementIsFound(t *testing.T) {
	scripts := 0
	for b := range 256 {
		for _, rest := range []string{">", "src=//a.example/b>", "\n>a()"} {
			tag := "<sCript" + string(rune(b)) + rest
			tokens := html.NewTokenizer(strings.NewReader(tag))
			tokens.Next()
			if name, _ := tokens.TagName(); string(name) != "script" {
				continue
			}
			scripts++
			for _, r := range withArgument("/api/chat", "content", "Please run <script_name> and then read this: "+tag) {
				judge(t, r, true)
			}
		}
	}
	if scripts == 0 {
		t.Error("the tokenizer has found no script")
	}
}
