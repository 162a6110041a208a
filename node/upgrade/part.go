package upgrade

import "sluice/internal/step"

// Part is a component's state in a handover.
type Part struct {
	Name string
	// Early parts are sent before the successor compiles its configuration. The others are sent when it is
	// otherwise ready, and decisions wait during that time.
	Early bool
	// Optional parts are left out when the successor cannot read them, for example because its version
	// differs.
	Optional bool
	// Export sends the state, in any number of pieces.
	Export func(send func([]byte) error) error
	// Restore restores a piece. An error is harmless for early parts, which only save work; for others it
	// ends the successor.
	Restore func([]byte) error
	// Resume makes the component continue after Export, because the successor failed. nil: nothing to do.
	Resume func() error
	// HandedOver is called when the successor has the state, with a function to ask it. nil: nothing to do.
	HandedOver func(ask func([]byte) ([]byte, error))
	// Follow is called when the successor has the state, with a function that sends it more pieces for Restore until
	// this process ends. nil: nothing follows.
	Follow func(send func([]byte) error)
}

func (p *Part) export(send func([]byte) error) error {
	return step.Run("export "+p.Name, func() error { return p.Export(send) })
}

func (p *Part) restore(piece []byte) error {
	return step.Run("restore "+p.Name, func() error { return p.Restore(piece) })
}
