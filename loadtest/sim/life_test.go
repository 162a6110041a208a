package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"sluice/internal/testkit/long"
	"sluice/loadtest/limits/life"
)

func TestLives(t *testing.T) {
	long.Test(t)
	eachSeed(t, 24, livesShare, func(t *testing.T, s uint64) { playInItsWeather(t, life.Generate(s)) })
}

func TestRoughLives(t *testing.T) {
	long.Test(t)
	eachSeed(t, 6, roughLivesShare, func(t *testing.T, s uint64) { playInItsWeather(t, life.Rough(s)) })
}

func TestShortLives(t *testing.T) {
	long.Test(t)
	eachSeed(t, 24, shortLivesShare, func(t *testing.T, s uint64) { playInItsWeather(t, life.Short(s)) })
}

func TestTriples(t *testing.T) {
	long.Test(t)
	if long.On() {
		share := onTwoCores(t, triplesShare)
		all := life.Triples(runSeed())
		long.Shuffled(t, len(all), share, func(t *testing.T, i int) { playInItsWeather(t, all[i]) })
		return
	}
	const oneIn = 101
	all := life.Triples(0)
	for i := 0; i < len(all); i += oneIn {
		t.Run(fmt.Sprint(i), func(t *testing.T) { playInItsWeather(t, all[i]) })
	}
}

// sixTenants returns a life with only its first six tenants. With more, its seed would give other requests than those
// that found a fault.
func sixTenants(l life.Life) life.Life {
	l.Tenants = l.Tenants[:6]
	return l
}

func TestFoundLives(t *testing.T) {
	long.Test(t)
	// a node left while a take was in flight, and never reported that it had returned its tokens
	playLife(t, sixTenants(life.Generate(26)))
	// a new process spent its own share, although its copy of the table had no tokens left
	playLife(t, sixTenants(life.Generate(270)))
	// a grant that was on its way when all nodes stopped stayed written off
	playLife(t, sixTenants(life.Generate(275)))
	// a journal lacked a return that Redis had, and Redis was lost
	playLife(t, sixTenants(life.Generate(1028)))
	// a tenant with a credit was rejected during a fault, because its quota had been used up
	playLife(t, sixTenants(life.Generate(1386)))
	// the heartbeat of a joining node took the majority from Redis
	playLife(t, sixTenants(life.Generate(1588)))
	// a node without a copy serves its share to a tenant that is far beyond its lowered quota
	playLife(t, sixTenants(life.Generate(1942)))

	// four nodes joined three, which then took themselves for a minority
	playLife(t, sixTenants(life.Generate(1798702422001793)))
	// a grant got lost with its term and its owner, and an old copy brought it back after its node had stopped
	playLife(t, life.Generate(1799066716166669))
	// a credit is refilled unless its use is saved
	playWithSaves(t, life.Generate(5000064))
}

func TestFoundRoughLives(t *testing.T) {
	long.Test(t)
	// a reply to a report made nodes forget a write-off, so that it was billed
	playWithSaves(t, sixTenants(life.Rough(107)))
	// an owner is killed soon after it has taken a credit's use from the database
	playWithSaves(t, sixTenants(life.Rough(217)))

	// Redis starts empty, and then goes back to a snapshot from before
	playWithSaves(t, sixTenants(life.Rough(1798691642000132)))
	// a report met a new term, and Remaining lacked its uses
	playWithSaves(t, sixTenants(life.Rough(1131000331)))
	// a node put off a recall for as long as the replies to its takes came too late
	playWithSaves(t, life.Rough(1798946811482453))
	// a new Redis held back the lease of a node that had come back without its disk
	playWithSaves(t, life.Rough(1798948064580609))
	// one keeper of a copy crashes before it has saved the last uses, the other loses its disk, and Redis is removed
	playWithSaves(t, life.Rough(1798948420000382))
	// a term begins just after a costly request was rejected, so its node keeps the tokens until the next batch
	playWithSaves(t, life.Rough(1799065602001263))
	// a refill was in flight when a request brought a lower tier
	playWithSaves(t, life.Rough(1799080620403898))
	// a node dies with the tokens that it has gathered for a costly request
	playWithSaves(t, life.Rough(5009403))

	abandoned := sixTenants(life.Rough(198)) // a node crashes, comes back without its disk, and is removed
	playWithSaves(t, abandoned)
	abandoned.Rest = 26 * time.Second // its lease must be free by then
	playWithSaves(t, abandoned)
}

func TestFoundLivesInTheirWeather(t *testing.T) {
	long.Test(t)
	// a stopping node gave up on Redis after two late replies, and its last uses were forgotten
	playInItsWeather(t, life.Short(1799147674758026))
	// a node missed the message that made it a voter
	playInItsWeather(t, life.Short(1799146994697207))
	// an old token met a node that had not heard of the higher tier, while the others held leases of it
	playInItsWeather(t, life.Short(1799146813168998))
	// a new process without a copy serves its share to a tenant that is far beyond its lowered quota
	playInItsWeather(t, life.Short(1799149786138630))
	// Redis takes over the lease of a node that has lost its disk, and frees it two seconds later
	playInItsWeather(t, life.Rough(1799149313918575))
	// in strict, a node is killed a tenth of a second after it has gathered tokens for a costly request
	playInItsWeather(t, life.Rough(1799161729716089))
	// Redis came back from a snapshot, and the replies that showed its old heartbeats were all late
	playInItsWeather(t, life.Rough(1799171800432216))
	// all nodes stopped together and lost their disks, and one of them had given up on Redis after a late reply
	playInItsWeather(t, life.Rough(1799171801436148))
	// the only repetition of a recall got lost, so a request was rejected while another node held the rest
	playInItsWeather(t, life.Short(1799172169194053))
	// Redis had timed out for three seconds when a node stopped, so the node did not try it again
	playInItsWeather(t, life.Generate(1799174725036663))
	// a node holds a lease of the lower tier, while costly requests with an old token use that tier up
	playInItsWeather(t, life.Short(1799175090523883))
	// in strict, a node is upgraded before it hears that Redis has granted a quota's rest for a costly request
	playInItsWeather(t, life.Short(1799177641654145))
}

func TestFoundTriples(t *testing.T) {
	long.Test(t)
	all := life.Triples(0)
	playWithSaves(t, all[1517]) // an old Redis reclaimed the rows of ended processes before their uses had come
	playWithSaves(t, all[2044]) // nodes are upgraded just while a new Redis takes over
	playWithSaves(t, all[5134]) // with late messages, two Redis servers had one term
	playWithSaves(t, all[6703]) // a grant got lost with its term, and stayed held
	playWithSaves(t, all[7553]) // a saved credit counted uses twice that an inquiry had carried

	playWithSaves(t, life.Triples(3)[5936]) // all nodes are killed before their disks have the counts of a removed one
	playWithSaves(t, life.Triples(9)[3382]) // two nodes lose their disks, and then Redis its data

	all = life.Triples(1798689538000001)
	playWithSaves(t, all[940])  // a node spends its share while a new Redis waits for a dead one
	playWithSaves(t, all[4360]) // all nodes are killed before their disks know that a removed one has returned its lease
	playWithSaves(t, all[4694]) // a node ends with the tokens that it has gathered for a costly request

	all = life.Triples(1798693873000000)
	playWithSaves(t, all[5128]) // a node stops without its last report, because Redis has just timed out
	playWithSaves(t, all[5946]) // a second power cut comes before the disks know what the first one has released
	playWithSaves(t, all[6430]) // the same after upgrades

	all = life.Triples(1798702422000000)
	playWithSaves(t, all[7517]) // a node that has lost the record of its lease is replaced
	playWithSaves(t, all[7661]) // messages become late just after a costly request was rejected

	playWithSaves(t, life.Triples(1132000000)[1978]) // rows came after the database had stood in for them
	playWithSaves(t, life.Triples(1798889711)[7874]) // a second power cut wrote off what the first one had released

	// a node is killed with the tokens of a rejected costly request, which it had kept during the start of a term
	playWithSaves(t, life.Triples(1798948420000000)[7456])
	// the reply to a report made a cached rejection for lack of an authority say that the quota was used up
	playWithSaves(t, life.Triples(1799064513633627)[6937])
	// a node began a term in a new Redis that had just timed out, while the other nodes still had the old one
	playWithSaves(t, life.Triples(1799066716166664)[5358])
	// after a restart of all, a node without its disk and one other made a majority, before the third had sent its counts
	playInItsWeather(t, life.Triples(1799159949699512)[2342])
	// nodes with different former voters each waited for the other to describe the term of a new Redis
	playInItsWeather(t, life.Triples(1799160370921346)[2496])
	// all nodes were killed while Redis took over, and their journals said that it had all counts
	playInItsWeather(t, life.Triples(1799160870625483)[4528])
	// a node stopped during a long backoff from Redis, and so did not try it once more
	playInItsWeather(t, life.Triples(1799173993616234)[4000])
	// a costly request keeps the rest of a quota, while messages are still late from the change before
	playInItsWeather(t, life.Triples(1799175818388492)[2328])
}

// No process is left that could miss a heartbeat in an old snapshot, so the guide says to start Redis empty.
func TestRedisIsEmptiedWhileAllNodesAreStopped(t *testing.T) {
	long.Test(t)
	for s := range uint64(12) {
		l := life.Rough(s)
		l.Nodes, l.Redis = life.MinNodes, true
		upgrade := life.Change{Kind: life.Upgrade, Nodes: []int{0, 1, 2}}
		l.Changes = []life.Change{upgrade, upgrade, {Kind: life.RestartFlushed}}
		playWithSaves(t, l)
	}
}

// Four seeds in a row are both modes, with and without Redis.
func TestMonths(t *testing.T) {
	long.Test(t)
	eachSeed(t, 4, monthsShare, func(t *testing.T, s uint64) {
		playMonth(t, s, long.Size(32, 32<<(s/4%3)))
	})
}

// The seed chooses the mode, and whether there is Redis.
func TestAMonthOfManyProcesses(t *testing.T) {
	long.Only(t, "large")
	playMonth(t, long.Seed(t, 0), 2000)
}

func playMonth(t *testing.T, seed uint64, processes int) {
	l := life.Month(seed, processes)
	c := startLifeIn(l, weather{drift: weatherOf(seed).drift})
	if err := life.Play(l, c); err != nil {
		t.Errorf("%d processes, strict %v, Redis %v: %v", processes, l.Strict, l.Redis, c.withHistory(err))
	}
}

func playLife(t *testing.T, l life.Life) {
	t.Helper()
	play(t, l, startLife(l))
}

// playWithSaves plays a life in which the nodes keep saving the use of credits.
func playWithSaves(t *testing.T, l life.Life) {
	t.Helper()
	playIn(t, l, weather{})
}

// playInItsWeather is playWithSaves in the weather of the life's seed.
func playInItsWeather(t *testing.T, l life.Life) {
	t.Helper()
	playIn(t, l, weatherOf(l.Seed))
}

func playIn(t *testing.T, l life.Life, w weather) {
	t.Helper()
	defer failOnPanic(t)
	l.Changes = slices.Clone(l.Changes)
	for i := range l.Changes {
		l.Changes[i].Stormy = w.isStormy()
	}
	c := startLifeIn(l, w)
	c.keepSavingCredits()
	play(t, l, c)
}

func play(t *testing.T, l life.Life, c *lifeCluster) {
	t.Helper()
	if err := life.Play(l, c); err != nil {
		t.Errorf("seed %d, strict %v, %d nodes, Redis %v, %+v, %v:\n%v",
			l.Seed, l.Strict, l.Nodes, l.Redis, c.weather, l.Changes, c.withHistory(err))
	}
}

// Otherwise the lives above prove nothing.
func TestTheLedgerFindsASeededBug(t *testing.T) {
	l := life.Generate(0)
	l.Changes = []life.Change{{Kind: life.RestartAll}}
	l.Redis = false
	c := startLife(l)
	c.Disks = false
	if life.Play(l, c) == nil {
		t.Error("nodes that forget all counts in a restart have passed")
	}
}
