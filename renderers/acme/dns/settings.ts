import type { Lab } from '../../renderer.ts'
import type { AcmeService } from '../schema.ts'

export type DnsProvider = NonNullable<AcmeService['dns']>[string]

/** A provider with its defaults filled in. `type` is also the name of the Python module that implements it. */
export type DnsHookSettings = {
  readonly waitSeconds: number
  /** The addresses that must have a new record. If empty, the hook finds the zone's name servers. */
  readonly nameServers: readonly string[]
} & (CloudflareSettings | Rfc2136Settings | DnsScriptSettings)

type CloudflareSettings = { readonly type: 'cloudflare'; readonly api: string }

type Rfc2136Settings = {
  readonly type: 'rfc2136'
  readonly server: string
  readonly port: number
  readonly key: string
  readonly algorithm: string
}

type DnsScriptSettings = {
  readonly type: 'script'
  /** The path in lab/files/. */
  readonly file: string
  readonly text: string
  readonly hasSecret: boolean
  readonly packages: Readonly<Record<string, string>>
}

export function dnsHookSettings(lab: Lab, provider: DnsProvider): DnsHookSettings {
  const { cloudflare, rfc2136, script, waitSeconds = 300, nameServers = [] } = provider
  const common = { waitSeconds, nameServers }
  if (rfc2136 !== undefined) return { ...common, type: 'rfc2136', port: 53, algorithm: 'hmac-sha256', ...rfc2136 }
  if (script !== undefined) {
    const { file, secret = false, packages = {} } = script
    return { ...common, type: 'script', file, text: lab.files[file] ?? '', hasSecret: secret, packages }
  }
  return { ...common, type: 'cloudflare', api: cloudflare?.api ?? 'https://api.cloudflare.com/client/v4' }
}
