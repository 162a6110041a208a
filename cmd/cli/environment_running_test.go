package cli

import (
	"slices"
	"strings"
	"testing"

	"sluice/conf"
)

func TestVariablesThatTheGatewayLacksNeedARestart(t *testing.T) {
	file := parseEnvironment("SAME=a=b\nCHANGED=new\nADDED=Vogelsang\nexport IGNORED=1\n")
	environ := []byte("PATH=/bin\x00SAME=a=b\x00CHANGED=old\x00")
	if got := differingVariables(file, environ, true); !slices.Equal(got, []string{"CHANGED"}) {
		t.Errorf("for a gateway that has read the file: %v", got)
	}
	outdated := differingVariables(file, environ, false)
	problems := withRestartWarning(conf.Problems{
		{Message: "the environment variable ADDED is not set", Hint: "set it"},
		{Message: "the environment variable OTHER is not set", Hint: "set it"},
	}, outdated)
	if len(problems) != 3 || !strings.Contains(problems[0].Hint, "restart") || problems[1].Hint != "set it" ||
		!strings.HasSuffix(problems[2].Message, "values of ADDED, CHANGED") {
		t.Errorf("%+v", problems)
	}
}
