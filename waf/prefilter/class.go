package prefilter

import "slices"

// class is a set of links that check the same values.
type class struct {
	id      uint64
	root    node          // the value itself
	byBytes []byteTrigger // of these links, those with the most usual bytes first
	short   trait         // of all links
	always  []uint16      // links without needs, which are always tested
	steps   []stepUse     // each transformation in the tree once
}

// stepUse is a transformation, with kinds of which its result needs one to matter to any link.
type stepUse struct {
	*transformation
	needed trait
}

// node is one step in the tree of transformations that the links of a class use.
type node struct {
	needed         trait  // a text without these traits matches none of linksWithBelow
	mindedBelow    trait  // by the steps that follow; a text without these traits stays the same to the end
	linksWithBelow bitSet // links, and those of the steps that follow
	links          bitSet // links that check this text; nil: none
	next           []node
	step           *transformation
	each           bool // of multiMatch: the engine goes on with the old text unless the step reports a change
}

// class returns the class of these ascending links, nil for none.
func (c *compiler) class(links []uint16) *class {
	if len(links) == 0 {
		return nil
	}
	key := make([]byte, 0, 2*len(links))
	for _, l := range links {
		key = append(key, byte(l), byte(l>>8))
	}
	if k := c.classes[string(key)]; k != nil {
		return k
	}
	k := &class{id: uint64(len(c.classes))}
	for _, l := range links {
		c.addChain(&k.root, l, c.p.links[l].chain)
		k.short |= c.p.links[l].short
		if slices.Contains(c.always, l) {
			k.always = append(k.always, l)
		}
	}
	k.addSteps(&k.root)
	for _, t := range c.byteTriggers {
		if k.root.linksWithBelow.has(t.link) {
			k.byBytes = append(k.byBytes, t)
		}
	}
	c.classes[string(key)] = k
	return k
}

// addChain adds a link to the tree, with the steps of its chain that follow n.
func (c *compiler) addChain(n *node, link uint16, steps []*transformation) {
	add := func(set *bitSet) {
		if *set == nil {
			*set = make(bitSet, c.p.words)
		}
		set.add(link)
	}
	each := c.p.links[link].each
	add(&n.linksWithBelow)
	n.needed |= neededBefore(steps, c.p.links[link].needed)
	if each || len(steps) == 0 {
		add(&n.links)
	}
	if len(steps) == 0 {
		return
	}
	at := slices.IndexFunc(n.next, func(next node) bool { return next.step == steps[0] && next.each == each })
	if at < 0 {
		at = len(n.next)
		n.next = append(n.next, node{step: steps[0], each: each})
	}
	next := &n.next[at]
	c.addChain(next, link, steps[1:])
	n.mindedBelow |= next.step.minds | next.mindedBelow
}

// addSteps lists the transformations that follow a node.
func (c *class) addSteps(n *node) {
	for i := range n.next {
		next := &n.next[i]
		at := slices.IndexFunc(c.steps, func(use stepUse) bool { return use.transformation == next.step })
		if at < 0 {
			at = len(c.steps)
			c.steps = append(c.steps, stepUse{transformation: next.step})
		}
		c.steps[at].needed |= next.needed
		c.addSteps(next)
	}
}
