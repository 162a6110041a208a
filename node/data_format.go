package node

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"sluice/internal/must"
)

// dataFormat is the newest format of files in the data folder that this version can read. A JSON file has
// its format in the member "format" of its first object, and other files behind one of formatMarks. A file
// without one has format 1.
//
// A change that earlier versions could not read needs the next number. Members that they ignore need none.
const dataFormat = 1

// formatMarks match the start of a file, with the number of its format.
var formatMarks = []*regexp.Regexp{
	regexp.MustCompile(`^slcfact([0-9])`),
	regexp.MustCompile(`^sluice lease ([0-9]{1,9})\n`),
}

// checkDataFormats returns an error for a folder to which a newer version has written. It must be called
// before any of its files is opened, because files that cannot be read are set aside or replaced.
func checkDataFormats(dir string) error {
	var newer []string
	for _, pattern := range []string{"*.json", "*.snap", "limits/*.lease"} {
		for _, name := range must.Get(fs.Glob(os.DirFS(dir), pattern)) {
			if n := dataFormatOf(filepath.Join(dir, name)); n > dataFormat {
				newer = append(newer, fmt.Sprintf("%s (format %d)", filepath.Join(dir, name), n))
			}
		}
	}
	if newer == nil {
		return nil
	}
	return fmt.Errorf("a newer version of sluice wrote %s, and this one reads format %d: start the newer one again, "+
		"or move what it wrote away to go on without. Nothing was changed", strings.Join(newer, ", "), dataFormat)
}

// dataFormatOf returns the format that a file declares. It does not check whether the file is damaged.
func dataFormatOf(path string) int {
	file, err := os.Open(path)
	if err != nil {
		return 1
	}
	defer file.Close()
	r := bufio.NewReader(file)
	head, _ := r.Peek(64) // returns fewer bytes when the file is shorter
	for _, mark := range formatMarks {
		if m := mark.FindSubmatch(head); m != nil {
			return must.Get(strconv.Atoi(string(m[1])))
		}
	}
	var first struct{ Format int }
	if json.NewDecoder(r).Decode(&first) != nil || first.Format < 1 {
		return 1
	}
	return first.Format
}
