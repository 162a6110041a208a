// Package proxy tests routing, forwarding and transformation, with FastAPI, browsers and upstreams that fail.
package proxy

import (
	"testing"

	"sluice/internal/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }
