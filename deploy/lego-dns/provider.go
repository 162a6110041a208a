package main

// Replace cloudflare by the code of your provider, and run go mod tidy.
import provider "github.com/go-acme/lego/v5/providers/dns/cloudflare"

var newProvider = provider.NewDNSProvider
