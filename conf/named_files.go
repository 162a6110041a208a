package conf

import "slices"

// NamedFile is a file that a setting names, such as a certificate. Loading the configuration does not read it.
type NamedFile struct {
	Setting   string // such as listeners[0].tls.client.ca
	Name      string // valid from the working directory
	OnlyStart bool   // only a new process reads it
}

// Named returns the files that the settings name for reading.
func (s *Sources) Named() []NamedFile { return slices.Clone(s.named) }

// PinRules completes a load with the texts of the firewall's files, by their names. The document is then compiled with
// these texts each time, whatever happens to the files. Call it before the document is shared.
func (s *Sources) PinRules(texts map[string]string) { s.rules = texts }

// PinnedRules returns the texts of [Sources.PinRules], or nil.
func (d *Document) PinnedRules() map[string]string {
	if d.sources == nil {
		return nil
	}
	return d.sources.rules
}

// nameFile records that a setting names a file, and returns the name that is valid from the working directory.
func (d *decoder) nameFile(setting, name string, onlyStart bool) string {
	name = d.findFile(name)
	d.sources.named = append(d.sources.named, NamedFile{setting, name, onlyStart})
	return name
}
