package cli

import (
	"os"
	"regexp"
	"slices"
	"testing"

	"sluice/conf"
)

// TestStartingFileWithItsExamples reads the file that sluice init writes, as it is and without the # before its examples.
func TestStartingFileWithItsExamples(t *testing.T) {
	file := slices.Concat(startingFile, moreSettings)
	examples := regexp.MustCompile(`(?m)^( *)# ( *(- |[a-z_]+:))`).ReplaceAll(file, []byte("$1$2"))
	for _, text := range [][]byte{file, slices.Concat(file, serviceSettings), slices.Concat(examples, serviceSettings)} {
		doc, problems := conf.LoadText("sluice.yaml", text, os.LookupEnv)
		if len(problems) > 0 {
			t.Errorf("%v in\n%s", problems, text)
		} else if len(doc.Routes) == 0 {
			t.Errorf("no route in\n%s", text)
		} else if doc.Headers.Preset != "api" {
			t.Errorf("no security headers in\n%s", text)
		}
	}
}
