package conf

import "net/http"

// RouteByPrecedence returns the route that [precedence] gives a request, or -1.
func RouteByPrecedence(routes []Route, host, path, method string, header http.Header, tenant, tier string) int {
	request := requestSet{
		host: host, path: SplitPath(path), method: method, tenants: []string{tenant}, tiers: []string{tier},
	}
	for name := range header {
		request.headers = append(request.headers, headerCondition{name, header.Get(name)})
	}
	if e := newPrecedence(routes).serving(&request); e != nil {
		return e.route
	}
	return -1
}

// RouteByIndex returns the first of the wanted routes that [routeIndex] offers for a request, or -1.
func RouteByIndex(routes []Route, host, path, method string, wanted func(*Route) bool) int {
	return newRouteIndex(routes).inPlaceOf(&Route{Hosts: Hosts{host}, Methods: []string{method}}, path, wanted)
}
