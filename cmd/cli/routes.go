package cli

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"sluice/conf"
	"sluice/node/admin/configapi"
)

func newRoute(c Commands) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "route",
		Short: "Show routes, and which one handles a request",
		Example: `  sluice config route list
  sluice config route match /api/items/7 --tenant acme`,
	}
	a := view[configapi.Route]{newAPI(Group(cmd)), printRoutes}
	list := newCommand("list", "List the routes in order of precedence, and what they do")
	cmd.AddCommand(a.listingWhole(list, "routes"), routeMatch(a.api, c))
	return cmd
}

func routeMatch(target api, c Commands) *cobra.Command {
	cmd := newCommand("match URL", "Show which route and service would handle a request, without sending it")
	cmd.Long = `match describes a request with curl's options. URL is a URL or a path. With -o json it also says which
conditions of the other routes the request does not meet. With --on-disk it needs no gateway, and
knows nothing of the database.`
	a := oneOf(target, printRouteMatch)
	f := cmd.Flags()
	method := f.StringP("request", "X", "", "method (default GET)")
	headers := f.StringArrayP("header", "H", nil, "header, such as 'Name: value'; can be repeated")
	tenant := f.String("tenant", "", "ask for a request of this tenant")
	tier := f.String("tier", "", "tier in the tenant's token")
	permissions := f.StringArray("permission", nil, "permission of the caller; can be repeated")
	onDisk := f.Bool("on-disk", false, "read the files, and do not ask the gateway")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		query := url.Values{
			"url": args, "method": {*method}, "header": *headers,
			"tenant": {*tenant}, "tier": {*tier}, "permission": *permissions,
		}
		maps.DeleteFunc(query, func(_ string, values []string) bool { return slices.Equal(values, []string{""}) })
		if !*onDisk {
			return a.show(cmd, http.MethodGet, "/api/v1/routes/match?"+query.Encode(), nil)
		}
		q, err := configapi.ParseRouteQuery(query)
		if err != nil {
			return err
		}
		file, err := c.openOffline(target.Config)
		if err != nil {
			return err
		}
		return a.print(cmd, file.Match(q))
	}
	return cmd
}

var printRoutes = tableOf("ROUTE\tHANDLED BY\tCHANGES\tCONFIGURED AT", func(r configapi.Route) []any {
	var changes []string
	for _, part := range r.RequestChanges {
		changes = append(changes, "request "+part)
	}
	for _, part := range r.ResponseChanges {
		changes = append(changes, "response "+part)
	}
	return []any{r.Name, routeTarget(&r), orDash(strings.Join(changes, ", ")), r.Location}
})

// routeTarget returns the services of a route with their shares, or the gateway's own response.
func routeTarget(r *configapi.Route) string {
	if r.Answer != nil {
		return ownResponseText(r.Answer)
	}
	text := r.Service
	for _, s := range r.Split {
		text += fmt.Sprintf(", %s %v", s.Service, conf.Percent(s.Share))
	}
	if r.ServiceFor != nil {
		text += ", others for some callers"
	}
	for _, m := range r.Mirrors {
		text += ", a copy to " + m
	}
	return text
}

func ownResponseText(a *configapi.DirectResponse) string {
	switch a.Kind {
	case "redirect":
		return fmt.Sprintf("redirect %d to %s", a.Status, a.To)
	case "self_service":
		return "self-service"
	case "respond":
		return fmt.Sprintf("fixed response %d", a.Status)
	}
	return fmt.Sprintf("%s, %d", a.Kind, a.Status)
}

func printRouteMatch(w io.Writer, a *configapi.RouteMatch) {
	printField(w, "route", a.Route)
	printField(w, "service", a.Service)
	printField(w, "because", a.ServiceReason)
	if a.Answer != nil {
		printField(w, "response", ownResponseText(a.Answer))
	}
	printField(w, "tier", a.Tier)
	if a.Status != 0 {
		fmt.Fprintf(w, "rejected\t%d: %s\n", a.Status, a.Reason)
	} else {
		printField(w, "note", a.Reason)
	}
}
