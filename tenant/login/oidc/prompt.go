package oidc

import (
	"context"
	"net/url"
	"slices"
	"strings"
)

// Values of the parameter prompt (OpenID Connect Core 1.0 §3.1.2.1).
const (
	PromptLogin   = "login"
	PromptConsent = "consent"
	PromptNone    = "none"
)

// HasPrompt reports whether the parameter prompt has a value.
func HasPrompt(parameters url.Values, value string) bool {
	return slices.Contains(strings.Fields(parameters.Get("prompt")), value)
}

// AddPrompt adds a value to the parameter prompt. It removes none, which cannot stand with another.
func AddPrompt(parameters url.Values, value string) {
	values := strings.Fields(parameters.Get("prompt"))
	values = slices.DeleteFunc(values, func(v string) bool { return v == value || v == PromptNone })
	parameters.Set("prompt", strings.Join(append(values, value), " "))
}

// promptFor returns the parameter prompt as a provider understands it.
func promptFor(v vendor, prompt string) string {
	values := strings.Fields(prompt)
	if !slices.Contains(values, PromptLogin) {
		return prompt
	}
	switch v {
	case google: // it has no value that asks for the password
		values = slices.DeleteFunc(values, func(v string) bool { return v == PromptLogin || v == "select_account" })
		return strings.Join(append(values, "select_account"), " ")
	case entra: // it documents single values only
		return PromptLogin
	}
	return prompt
}

// ConsentMayHelp reports whether a log-in that has brought no refresh token may bring one with prompt=consent. The
// standard has providers ignore the scope offline_access without it (OpenID Connect Core 1.0 §11), and Google gives a
// refresh token only with a consent. At the other known providers, only their settings decide.
func (p *Provider) ConsentMayHelp(ctx context.Context) bool {
	m, err := p.discover(ctx)
	if err != nil {
		return false
	}
	if m.vendor == anyVendor {
		return slices.Contains(p.scopes(m), "offline_access")
	}
	return m.vendor == google
}
