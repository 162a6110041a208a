package main

import (
	"go/scanner"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"sluice/internal/must"
	"sluice/internal/testkit/source"
)

var (
	// A call in a message ends with its clause.
	callInMessage = regexp.MustCompile("(?:^|[\\s\"'`(>])sluice ([a-z](?:[^\\n\\x00|#;&<>()`,.:\"']|[.:,]\\w)*)")
	afterCall     = regexp.MustCompile(`^(and|cannot|does|lists)$`) // words with which its sentence goes on
	comment       = regexp.MustCompile(`(?m)^\s*(//|/?\*|#).*`)

	// prose follows the program's name in sentences and labels. Verbs that end in s need no entry.
	prose = strings.Fields(`added admin admit alone and cannot checks configuration could gossip itself lease mcp routes
		serves session should verify would wrote`)
)

// TestCommandsInMessagesExist checks the commands and flags that errors, hints, help, alerts and the admin UI name.
func TestCommandsInMessagesExist(t *testing.T) {
	const top = "../.."
	root, calls := newRoot(), 0
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	files := source.Files(t, top, "*.go", "*.ts", "*.tsx", "deploy/prometheus/*", "*/NOTES.txt",
		":!*_test.go", ":!test/*", ":!loadtest/*", ":!internal/testkit/*")
	for _, file := range files {
		content, err := os.ReadFile(filepath.Join(top, file))
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(content), "sluice ") {
			continue
		}
		text := strings.ReplaceAll(messagesIn(file, content), " sluice ", "\n\nsluice ") // a call ends at the next
		for _, m := range callInMessage.FindAllStringSubmatch(text, -1) {
			args := strings.Fields(m[1])
			if isProse(root, args[0]) {
				continue
			}
			calls++
			if subcommand(root, args[0]) == nil {
				t.Errorf("%s: sluice %s: no such command; if this is a sentence, add %q to prose", file, m[1], args[0])
				continue
			}
			if end := slices.IndexFunc(args, afterCall.MatchString); end > 0 {
				args = args[:end]
			}
			if err := checkCall(root, args); err != nil {
				t.Errorf("%s: sluice %s: %v", file, m[1], err)
			}
		}
	}
	if calls < 200 {
		t.Errorf("saw %d calls; the messages have more", calls)
	}
}

// isProse reports whether a word is not meant as a command. The plural of a command is a mistake, and no verb.
func isProse(root *cobra.Command, word string) bool {
	stem, endsInS := strings.CutSuffix(word, "s")
	isVerb := endsInS && subcommand(root, word) == nil && subcommand(root, stem) == nil
	return isVerb || slices.Contains(prose, word)
}

// messagesIn returns the strings of a Go file, each on its own line, and any other file without its comments.
func messagesIn(file string, content []byte) string {
	if filepath.Ext(file) != ".go" {
		return comment.ReplaceAllString(string(content), "")
	}
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile(file, -1, len(content)), content, nil, 0)
	var text strings.Builder
	for {
		switch _, kind, literal := s.Scan(); kind {
		case token.EOF:
			return text.String()
		case token.STRING:
			text.WriteString(must.Get(strconv.Unquote(literal)))
		case token.ADD: // the message goes on
		default:
			text.WriteByte('\n')
		}
	}
}
