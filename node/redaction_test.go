package node

import (
	"fmt"
	"os"
	"testing"

	"sluice/conf"
	"sluice/internal/must"
)

func TestAFormerKeyOfALimitStaysRedacted(t *testing.T) {
	limitedBy := func(header string) *conf.Document {
		const file = `routes: [{path: /, respond: ok, limit: {requests: 1, by: "header:%s"}}]`
		doc, problems := conf.LoadText("sluice.yaml", fmt.Appendf(nil, file, header), os.LookupEnv)
		must.Do(problems.Err())
		return doc
	}
	r := must.Get(newRedaction(limitedBy("X-Patient")))
	must.Get(r.prepare(limitedBy("X-Member")))()
	for _, name := range []string{"X-Patient", "X-Member"} {
		if got := r.Current().ShortHeader(name, "annika"); got == "annika" {
			t.Errorf("%s is not redacted", name)
		}
	}
}
