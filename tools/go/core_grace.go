package driftlock

// In a cluster a node answers with the former term until its standbys know the new one.
const standbysNs = 10_000 * ms

// A graceTerm is the lease term that a client needs so that its work gets its whole grace. A third of the plain term,
// which the client had at first, is available for a grace. If a grace is longer, the client adds the difference.
type graceTerm struct {
	plainNs, askedAtNs  int64
	beforeNs, grantedNs int64 // added to the plain term
	longestGraceNs      int64 // after a refusal
}

// neededFor is in whole milliseconds, because a node rounds the term.
func (g *graceTerm) neededFor(graceNs int64) int64 {
	return (least(greater(graceNs-g.plainNs/3, 0), never/4) + ms - 1) / ms * ms
}

// fitGrace asks for a longer term if the grace needs one. The result is not known until the node has answered.
// If there is no node to ask, the grace fits.
func (c *core) fitGrace(graceNs int64) (fits, isKnown bool) {
	g, env := &c.graceTerm, c.env
	_, source, _ := c.router.survey()
	if source == nil {
		return true, true
	}
	s := source.session
	if !env.hasChangedTerm {
		g.plainNs = s.termNs
	}
	neededNs, addedNs := g.neededFor(graceNs), s.termNs-g.plainNs
	if neededNs > env.addedTermNs {
		g.beforeNs, g.askedAtNs = env.addedTermNs, env.nowNs
		c.addTerm(neededNs)
	}
	if neededNs <= greater(g.grantedNs, addedNs) {
		c.keepTermFor(graceNs)
		return true, true
	}
	mayLag := s.mapVersion != 0 && addedNs <= g.beforeNs
	if s.renewedNs <= g.askedAtNs || (mayLag && s.renewedNs <= g.askedAtNs+standbysNs) {
		return false, false
	}
	g.longestGraceNs = addedNs + g.plainNs/3
	c.addTerm(g.grantedNs)
	return false, true
}

// keepTermFor makes the term for this grace stay, whatever else is refused.
func (c *core) keepTermFor(graceNs int64) {
	g := &c.graceTerm
	g.grantedNs = greater(g.grantedNs, least(c.env.addedTermNs, g.neededFor(graceNs)))
}

func (c *core) addTerm(addedNs int64) {
	c.env.termNs, c.env.addedTermNs, c.env.hasChangedTerm = c.graceTerm.plainNs+addedNs, addedNs, true
	for _, l := range c.router.links {
		if l.session != nil {
			l.session.renewNs = 0
		}
	}
}
