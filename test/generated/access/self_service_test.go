package access

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"

	"sluice/internal/testkit"
	"sluice/test/generated/access/model"
)

// addSelfService switches self-service on in some cases, before or after their change, and adds requests for it.
func addSelfService(s *scenario, seed uint64) {
	d := dice{rand.New(rand.NewPCG(seed, 1))}
	if !d.chance(50) {
		return
	}
	s.File.SelfService = d.selfService()
	if s.Changes != nil && d.chance(70) {
		s.Changes[0].File.SelfService = d.selfService()
	}
	for range 3 {
		r := d.request(s.File.SelfService.Host, "/*", nil, false)
		r.Method, r.Path = http.MethodGet, model.AccountPath
		if d.chance(40) {
			r.Method, r.Path = http.MethodDelete, model.KeyPath
		}
		s.Requests = append(s.Requests, r)
	}
}

func (d dice) selfService() *model.SelfService {
	s := &model.SelfService{Host: pick(d, hostPatterns...), Login: pick(d, "", model.Shop, model.Shop, model.Wiki)}
	if d.chance(30) {
		s.CORS = new(pick(d, corsRules...))
	}
	return s
}

func selfServiceSettings(s *model.SelfService) object {
	settings := asObject(s)
	delete(settings, "login")
	settings["path"] = "/account"
	settings["require"] = []string{}
	settings["keys"] = object{"require": write}
	settings["limit"] = plenty
	return settings
}

// seenBySelfService returns what self-service says about a caller whom it has admitted, and otherwise nothing.
func seenBySelfService(status int, body []byte) (seen model.Outcome) {
	admitted := status == http.StatusOK && bytes.Contains(body, []byte(`"plan"`)) && json.Unmarshal(body, &seen) == nil
	if admitted || bytes.Contains(body, []byte(`There is no key`)) {
		seen.Service = model.SelfServiceName
		seen.Subject = withoutKeyID(seen.Subject)
	}
	return seen
}

// selfMadeKey makes a key by self-service. If a key makes it, the restrictions of the caller are those that an operator
// gives that key afterwards.
func (g *rig) selfMadeKey(c model.Caller) string {
	maker := model.Caller{Name: "maker of " + c.Name, Tenant: c.Tenant, Subject: "ada", Permissions: write}
	header := credentials[c.MadeBy](g, maker)
	var made struct{ Key string }
	g.gateway.Eventually(testkit.Timeout, func() error {
		wanted := object{"name": c.Name, "permissions": append([]string{}, c.Permissions...)}
		r := g.newRequest(http.MethodPost, g.gateway.URL+"/account/api/v1/keys", encode(wanted))
		r.Header = header
		response, body, err := exchange(g.plain, r)
		if err == nil && response.StatusCode != http.StatusCreated {
			return fmt.Errorf("%s: %s", response.Status, body)
		}
		return cmp.Or(err, json.Unmarshal(body, &made))
	})
	if c.MadeBy != model.Key {
		return made.Key
	}
	makersID := strings.TrimPrefix(header.Get("X-Api-Key"), "slc_live_")[:12]
	if c.Network != "" {
		g.mustCall(http.MethodPatch, "/keys/"+makersID, object{"addresses": []string{c.Network}}, nil)
	}
	if c.Invalid {
		g.mustCall(http.MethodDelete, "/keys/"+makersID, nil, nil)
	}
	return made.Key
}
