/** The hooks that create and delete the TXT records of a DNS challenge. */
import type { Finding, Lab, ManagedFile } from '../../renderer.ts'
import type { AcmeService } from '../schema.ts'

export type DnsProvider = NonNullable<AcmeService['dns']>[string]

export type DnsHookSettings = DnsProvider

export interface DnsHook {
  /** Called with the arguments "add" or "remove", the record's name, and its value. */
  readonly command: readonly string[]
  readonly files: readonly ManagedFile[]
  readonly packages: Readonly<Record<string, string>>
}

export function dnsHookSettings(_lab: Lab, _name: string, provider: DnsProvider): DnsHookSettings {
  return provider
}

export function dnsHook(_name: string, _settings: DnsHookSettings): DnsHook {
  return { command: ['false'], files: [], packages: {} }
}

export function validateDnsProviders(_lab: Lab, _service: AcmeService): readonly Finding[] {
  return []
}
