// This script follows the Action of the page. It runs it for each user, and prints the claims of the callers'
// tokens by placeholder. Events and claims are those of Auth0's "Work with Tokens and Organizations" and of its
// reference of Actions.
const globex = { id: "org_Gx3kT9bQ2mWz7LpA", name: "globex", metadata: { tier: "premium" } };
const robots = { id: "org_robots", name: "robots", metadata: { tier: "premium" } };
const initech = { id: "org_initech", name: "initech" };
const staff = { id: "org_staff", name: "staff" };
const now = Math.floor(Date.now() / 1000);

async function issue(action, organization, own) {
  const claims = { iat: now - 60, org_id: organization?.id, org_name: organization?.name, ...own };
  const accessToken = { setCustomClaim: (name, value) => (claims[name] = value) };
  await action?.({ organization }, { accessToken });
  return claims;
}

function user(name, organization, own) {
  return issue(exports.onExecutePostLogin, organization, { sub: `auth0|${name}`, azp: "frontend", ...own });
}

function machine(client, organization) {
  return issue(null, organization, { sub: `${client}@clients`, azp: client });
}

async function main() {
  const callers = {
    "YOUR-ACCESS-TOKEN": await user("ada", globex),
    "STAFF-TOKEN": await user("bob", staff, { permissions: ["platform:admin"] }),
    "INTERN-TOKEN": await user("flo", staff),
    "WRONG-GRANT-TOKEN": await user("gus", globex, { permissions: ["platform:admin"] }),
    "PERSONAL-TOKEN": await user("cy"),
    "STANDARD-TOKEN": await user("di", initech),
    "COLLEAGUE-TOKEN": await user("ed", initech),
    "UPGRADED-TOKEN": await user("di", { ...initech, metadata: { tier: "premium" } }, { iat: now }),
    "STANDARD-MACHINE-TOKEN": await machine("backup", initech),
    "PREMIUM-MACHINE-TOKEN": await machine("crawler", robots),
  };
  console.log(JSON.stringify(callers));
}

main();
