package crs

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"sluice/internal/testkit/attacks"
	"sluice/internal/testkit/long"
)

// largeBodies is how many large bodies are compared with each set of rules.
const largeBodies = 24

var bodyWords = strings.Fields("the a of to and in for with on our your we they please order invoice deliver parcel " +
	"office before noon call reception thanks blue large second floor quarterly report draft customer asked about " +
	"price changed after meeting yesterday would could need new account team week it's don't")

// phrase returns some words, of which the first has a capital.
func (d *day) phrase(words int) string {
	list := make([]string, words)
	for i := range list {
		list[i] = bodyWords[d.IntN(len(bodyWords))]
	}
	text := strings.Join(list, " ")
	return strings.ToUpper(text[:1]) + text[1:]
}

func (d *day) sentences(n int) string {
	list := make([]string, n)
	for i := range list {
		list[i] = d.phrase(3+d.IntN(6)) + ", " + strings.ToLower(d.phrase(3+d.IntN(9))) + string("...?"[d.IntN(4)])
	}
	return strings.Join(list, " ")
}

// bodyShapes make the elements of the lists that clients send to an API.
var bodyShapes = []struct {
	name    string
	element func(*day) string
}{
	{"records", func(d *day) string {
		return fmt.Sprintf(`{"id": %q, "name": %q, "email": %q, "sku": "A-%d", "price": %.2f, "active": %t, `+
			`"created_at": %q, "note": %q}`, d.uuid(), d.phrase(1)+" "+d.phrase(1), d.email(), d.IntN(1e5),
			1000*d.Float64(), d.IntN(2) == 0, d.date(), d.sentences(1))
	}},
	{"prose", func(d *day) string { return fmt.Sprintf(`{"role": "user", "content": %q}`, d.sentences(20)) }},
	{"events", func(d *day) string {
		return fmt.Sprintf(`{"type": "page_view", "at": %q, "url": "https://shop.example/items/%d?page=%d", "visitor": "%x"}`,
			d.date(), d.IntN(1e6), d.IntN(50), d.Uint64())
	}},
	{"numbers", func(d *day) string {
		return fmt.Sprintf(`{"t": %d, "lat": %.6f, "lon": %.6f, "speed": %d}`,
			1_790_000_000+d.IntN(1e7), 180*d.Float64()-90, 360*d.Float64()-180, d.IntN(130))
	}},
}

// elements returns new elements with size bytes in all.
func (d *day) elements(element func(*day) string, size int) (list []string) {
	for size > 0 {
		list = append(list, element(d))
		size -= len(list[len(list)-1]) + len(", ")
	}
	return list
}

func importOf(elements []string) *Request {
	return post("/api/import", typeJSON, `{"items": [`+strings.Join(elements, ", ")+`]}`)
}

// rulesOnDigits tell numbers, dates and the indexes of a list apart.
const rulesOnDigits = `
SecRule ARGS "@rx ^4[0-2]\.\d{5}7$" "id:1,phase:2,pass,log"
SecRule ARGS "@pm 12-24T A-4711 u1234" "id:2,phase:2,pass,log"
SecRule ARGS "@rx /items/\d+3\?page=49$" "id:3,phase:2,pass,log,t:normalizePath"
SecRule ARGS_NAMES "@rx \.37\.(?:price|url)$" "id:4,phase:2,pass,log"
SecRule ARGS_NAMES "@pm items.118.lon" "id:5,phase:2,pass,log,t:lowercase"
SecRule ARGS:json.items.41.speed "@rx [0-4]$" "id:6,phase:2,pass,log"
SecRule ARGS:/\.2[0-2]\.active$/ "@rx ^true" "id:7,phase:2,pass,log"
SecRule ARGS|!ARGS:json.items.3.speed "@rx ^129$" "id:8,phase:2,pass,log"
`

// Invariant 2 for lists, whose elements share shortcuts: one attack stands in any string, or in any name.
func TestOneAttackInALargeBodyIsFoundAsByTheEngine(t *testing.T) {
	long.Test(t)
	own, err := withRules(t, rulesOnDigits)
	if err != nil {
		t.Fatal(err)
	}
	all := slices.DeleteFunc(attacks.All(), func(a attacks.Attack) bool { return a.Value == "" })
	d, found := newDay(heldBackSeed), make(map[int]bool)
	for _, e := range []*RuleSet{ruleSetOf(t, Profile{Paranoia: 1, Second: true}), own} {
		for i := range largeBodies {
			shape := bodyShapes[i%len(bodyShapes)]
			elements := d.elements(shape.element, 2_000+d.IntN(20_000))
			at := d.IntN(len(elements))
			parts := strings.Split(elements[at], `"`) // every second is a string
			place := &parts[1+2*d.IntN(len(parts)/2)]
			quoted := attacks.JSON(all[d.IntN(len(all))].Value)
			attack := string(quoted[1 : len(quoted)-1])
			*place = []string{attack, attack + *place, *place + attack}[d.IntN(3)]
			elements[at] = strings.Join(parts, `"`)
			whole, _ := same(t, e, fmt.Sprintf("element %d is %s", at, elements[at]), importOf(elements))
			for _, id := range ids(whole) {
				found[id] = true
			}
		}
	}
	if !found[4] || !found[5] || !found[6] || len(found) < 20 {
		t.Errorf("too few rules have matched: %v", found)
	}
}

func TestAnExclusionForOneIndexCoversNoOther(t *testing.T) {
	e := ruleSetOf(t, Profile{Paranoia: 1, Second: true})
	set := &Settings{Threshold: 5, Limits: DefaultLimits}
	set.Exceptions = e.Except([]Exception{{Rule: 942220, Argument: "json.items.41.n"}})
	for _, attacked := range [][]int{{41}, {40}, {41, 42}} {
		elements := slices.Repeat([]string{`{"n": 4294967200}`}, 60)
		for _, i := range attacked {
			elements[i] = `{"n": 4294967296}`
		}
		want := !slices.Equal(attacked, []int{41})
		if v := e.Inspect(importOf(elements), set); v.Refused != want {
			t.Errorf("an overflow in the elements %v: refused %v, want %v", attacked, v.Refused, want)
		}
	}
}

// BenchmarkBodies measures JSON bodies of 100 KB, each with new values.
func BenchmarkBodies(b *testing.B) {
	const kilobytes = 100
	e := ruleSetOf(b, Profile{Paranoia: 1, Second: true})
	d := newDay(1)
	for _, shape := range bodyShapes {
		for _, way := range []string{"stock", "ours"} {
			b.Run(shape.name+"/"+way, func(b *testing.B) {
				b.ReportAllocs()
				set := &Settings{Threshold: 5, Limits: DefaultLimits, Whole: way == "stock"}
				requests := make([]*Request, b.N)
				for i := range requests {
					requests[i] = importOf(d.elements(shape.element, kilobytes*1000))
				}
				b.ResetTimer()
				begin := processorTime(b)
				for _, r := range requests {
					if v := e.Inspect(r, set); v.Refused {
						b.Fatalf("verdict %+v", v)
					}
				}
				b.ReportMetric(float64(processorTime(b)-begin)/float64(b.N*kilobytes*1000), "cpu-µs/KB")
			})
		}
	}
}
