package sim

import (
	"fmt"

	"sluice/limiter/lease"
)

// message is an envelope that reads as one line.
type message struct{ *lease.Envelope }

var kindNames = map[lease.MessageKind]string{
	lease.MsgTerm: "a term", lease.MsgTake: "takes", lease.MsgGrant: "grants", lease.MsgCopy: "copies",
	lease.MsgCopied: "confirmations of copies", lease.MsgRecall: "a recall", lease.MsgRows: "rows",
	lease.MsgMerged: "confirmations of rows", lease.MsgRelay: "a relayed message", lease.MsgTallies: "tallies",
	lease.MsgInquiry: "an inquiry", lease.MsgKnown: "known rows",
}

func (m message) String() string {
	const shownItems = 3
	text := fmt.Sprintf("%s to node %d in term %x", kindNames[m.Kind], m.To>>32-1, m.TermID)
	if m.Term != nil {
		text += fmt.Sprintf(": %+v", *m.Term)
	}
	if m.Tallies != nil {
		text += fmt.Sprintf(": %+v", m.Tallies[:min(shownItems, len(m.Tallies))])
	}
	for _, it := range m.Items[:min(shownItems, len(m.Items))] {
		text += fmt.Sprintf("; %v", item(it))
	}
	return text
}

// item reads as its key, and the parts that it has.
type item lease.Item

func (it item) String() string {
	text := fmt.Sprintf("key %d", it.Key[1])
	if t := it.Take; t.From != 0 {
		text += fmt.Sprintf(", take %d of %x %+v wants %d to %d", t.Seq, t.From, t.Row, t.Want, t.Most)
	}
	if r := it.Reply; r.TermID != 0 {
		text += fmt.Sprintf(", reply %d: verdict %d, granted %d, pool %d", r.Seq, r.Verdict, r.Granted, r.Pool)
		text += fmt.Sprintf(", held %d by %x, written off %d", r.Held, r.Holders, r.WrittenOff)
	}
	for _, r := range it.Rows {
		text += fmt.Sprintf(", row of %x %+v", r.Incarnation, r.Row)
	}
	return text
}
