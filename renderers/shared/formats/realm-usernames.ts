/** Proxmox VE's aliases for OpenID claims (pve-access-control 9.1.1, API2/OpenId.pm). */
const claimAliases = new Map([
  ['subject', 'sub'],
  ['username', 'preferred_username'],
])

/** Says where a Proxmox VE realm gets its user names. Equivalent settings give the same text. */
export function describeUsernameSource(type: string, claim = 'sub'): string {
  return type === 'openid' ? `the claim "${claimAliases.get(claim) ?? claim}"` : 'a directory'
}
