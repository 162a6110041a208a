package translate

import (
	"cmp"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"sluice/conf"
	"sluice/internal/pemtext"
	"sluice/node/kube/object"
	"sluice/proxy/router"
	"sluice/tls/tlsconfig"
)

// keyPair is a Secret that was parsed.
type keyPair struct {
	secret *object.Secret
	tls.Certificate
}

// keyPair returns the certificate to which an object refers. invalid is the reason if there is none.
func (t *translation) keyPair(from object.Key, ref *object.Ref, invalid string) (*keyPair, *fault) {
	if !ref.Is(object.Secrets) {
		return nil, faultf(invalid, "%s is of the kind %s; only a Secret is supported", ref.Name, ref.GroupKind())
	}
	key := ref.Key(object.Secrets, from.Namespace)
	if denied := t.permitted(from, key); denied != nil {
		return nil, denied
	}
	secret := find[*object.Secret](t, key)
	if secret == nil {
		return nil, faultf(invalid, "there is no %s of the type kubernetes.io/tls", key)
	}
	if secret.Unread != "" {
		return nil, faultf(invalid, "%s is not read: %s", key, secret.Unread)
	}
	pair, err := t.certificates.get(secret, func() (*keyPair, error) {
		c, err := tls.X509KeyPair(secret.Data.Cert, secret.Data.Key)
		return &keyPair{secret, c}, err
	})
	if err != nil {
		return nil, faultf(invalid, "%s: %v", key, err)
	}
	return pair, nil
}

// caBundle returns the text of the valid CAs among refs, and the first fault. wrongKind is the reason for an object
// that is neither a ConfigMap nor a Secret.
func (t *translation) caBundle(from object.Key, refs []object.Ref, wrongKind string) (all string, first *fault) {
	names, _ := json.Marshal(refs) // they were JSON before
	key := from.Kind.Name + " " + from.Namespace + " " + string(names)
	b, known := t.bundles[key]
	if !known {
		b.text, b.unresolved = t.readBundle(from, refs, wrongKind)
		t.bundles[key] = b
	}
	return b.text, b.unresolved
}

// bundle is the result of [translation.caBundle], which objects of one kind and namespace share.
type bundle struct {
	text       string
	unresolved *fault
}

func (t *translation) readBundle(from object.Key, refs []object.Ref, wrongKind string) (all string, first *fault) {
	for i := range refs {
		ref, kind := &refs[i], object.ConfigMaps
		if ref.Is(object.Secrets) {
			kind = object.Secrets
		} else if !ref.Is(kind) {
			wrong := faultf(wrongKind, "%s %s is neither a ConfigMap nor a Secret", ref.GroupKind(), ref.Name)
			first = cmp.Or(first, wrong)
			continue
		}
		key := ref.Key(kind, from.Namespace)
		if denied := t.permitted(from, key); denied != nil {
			first = cmp.Or(first, denied)
			continue
		}
		text, err := t.caText(key)
		if err != nil {
			first = cmp.Or(first, &fault{"InvalidCACertificateRef", err.Error()})
			continue
		}
		if refused := t.budget.spend(from.Namespace, pemFactor*int64(len(text))); refused != nil {
			first = cmp.Or(first, faultf("InvalidCACertificateRef", "%s: %s", key, refused.message))
			continue
		}
		if _, err := pemtext.Pool("ca.crt", []byte(text)); err != nil {
			first = cmp.Or(first, faultf("InvalidCACertificateRef", "%s: %v", key, err))
			continue
		}
		all += text + "\n"
	}
	return all, first
}

// caText returns the ca.crt of a ConfigMap or a Secret.
func (t *translation) caText(key object.Key) (text string, _ error) {
	o := find[object.Object](t, key)
	switch o := o.(type) {
	case *object.ConfigMap:
		text = o.Data.CA
	case *object.Secret:
		text = string(o.Data.CA)
	}
	switch {
	case o == nil && key.Kind == object.Secrets:
		return "", fmt.Errorf("there is no %s of the type kubernetes.io/tls; sluice reads no others, "+
			"so put a CA without a key into a ConfigMap", key)
	case o == nil:
		return "", fmt.Errorf("there is no %s", key)
	case o.Metadata().Unread != "":
		return "", fmt.Errorf("%s is not read: %s", key, o.Metadata().Unread)
	case text == "":
		return "", fmt.Errorf("%s has no key ca.crt", key)
	}
	return text, nil
}

// clientValidation says which certificates the clients of a port need. The zero value asks for none.
type clientValidation struct {
	asked      bool
	insecure   bool           // any client is admitted
	pool       *x509.CertPool // nil: there is no valid CA
	digest     string         // of the CAs
	unresolved *fault
}

func (t *translation) clientValidation(g *gateway, port int) clientValidation {
	frontend := &g.Spec.TLS.Frontend
	v := frontend.Default.Validation
	for _, p := range frontend.PerPort {
		if p.Port == port {
			v = p.TLS.Validation
		}
	}
	if v == nil {
		return clientValidation{}
	}
	text, unresolved := t.caBundle(g.Key(object.Gateways), v.CACertificateRefs, "InvalidCACertificateKind")
	if refused := t.budget.spend(g.Namespace, pemFactor*int64(len(text))); refused != nil { // each port has a pool
		text = ""
		unresolved = &fault{"InvalidCACertificateRef", refused.message}
	}
	c := clientValidation{
		asked: true, insecure: v.Mode == "AllowInsecureFallback", unresolved: unresolved,
		digest: fmt.Sprintf("%x", sha256.Sum256([]byte(text))),
	}
	c.pool, _ = pemtext.Pool("ca.crt", []byte(text)) // unresolved says why there is none
	return c
}

// checkTLS finds the certificates of a listener. It is served if one of them is valid.
func (t *translation) checkTLS(l *listener, p *port) {
	var wrong *fault
	for i := range l.TLS.CertificateRefs {
		pair, f := t.keyPair(l.parent.key, &l.TLS.CertificateRefs[i], "InvalidCertificateRef")
		wrong = cmp.Or(wrong, f)
		if pair != nil {
			l.certificates = append(l.certificates, &pair.Certificate)
		}
	}
	if len(l.certificates) == 0 {
		wrong = cmp.Or(wrong, faultf("InvalidCertificateRef", "a listener for HTTPS needs tls.certificateRefs"))
		l.invalid = wrong
	}
	l.unresolved = cmp.Or(wrong, p.clients.unresolved, l.unresolved)
	if p.clients.asked && p.clients.pool == nil {
		why := cmp.Or(p.clients.unresolved, &fault{message: "caCertificateRefs is empty"})
		l.refused = faultf("NoValidCACertificate", "no CA for the certificates of clients is valid: %s", why.message)
		l.invalid = l.refused
	}
}

var errNoListener = errors.New("no listener of the Gateway has this server name")

// serverTLS returns the TLS settings of a port, and its configuration. The server name chooses the listener.
func (p *port) serverTLS() (*conf.TLS, *tls.Config) {
	var byName router.Hosts[[]*tls.Certificate]
	for host, l := range p.hosts() {
		if l.serves() {
			byName.Add(host, l.certificates)
		} else {
			byName.Add(host, nil)
		}
	}
	settings := new(conf.TLS)
	config := tlsconfig.Server(*settings, func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		certificates := byName.Find(strings.ToLower(hello.ServerName))
		if certificates == nil {
			return nil, errNoListener
		}
		for _, c := range certificates {
			if hello.SupportsCertificate(c) == nil {
				return c, nil
			}
		}
		return certificates[0], nil
	})
	switch c := &p.clients; {
	case c.insecure: // and services get no Client-Cert, which they would take for verified
		config.ClientAuth = tls.RequestClientCert
	case c.asked:
		config.ClientAuth, config.ClientCAs = tls.RequireAndVerifyClientCert, c.pool
		settings.Client = &conf.ClientTLS{CA: c.digest} // when it changes, open connections end
	}
	return settings, config
}
