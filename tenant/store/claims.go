package store

// KindClaims is the kind of what the tokens of a tenant say about it: its tier and its name. The id is the tenant's.
// Nodes write these objects with [Store.Mirror], so they are not in the audit log. Earlier versions ignore them.
const KindClaims = "claims"
