package crs

import (
	"testing"

	"github.com/corazawaf/coraza/v3"
	"github.com/corazawaf/coraza/v3/collection"
)

func TestEngineHasTheMethodsThatAreAsserted(t *testing.T) {
	engine, err := coraza.NewWAF(coraza.NewWAFConfig())
	if err != nil {
		t.Fatal(err)
	}
	tx, ok := engine.NewTransaction().(state)
	if !ok {
		t.Fatal("a transaction lacks a method of state; see internals.go")
	}
	defer tx.Close()
	vars := tx.Variables()
	for _, v := range []collection.Single{
		vars.RequestBodyProcessor(), vars.RequestBody(), vars.RequestBodyLength(),
		vars.ResponseBody(), vars.ResponseContentLength(),
	} {
		if _, ok := v.(setter); !ok {
			t.Fatalf("%s cannot be set; see internals.go", v.Name())
		}
		setVariable(v, "7")
		if got := v.Get(); got != "7" {
			t.Errorf("%s is %q, want 7", v.Name(), got)
		}
	}
}
