/** The DNS challenge: turns a provider of services/acme.yaml into a program that adds and removes TXT values. */
import {
  noEffect,
  serviceLabPath,
  type Lab,
  type FileContent,
  type Json,
  type ManagedFile,
  type SecretPlaceholder,
} from '../../renderer.ts'
import type { AcmeService } from '../schema.ts'
import { defineFile } from '../../shared/model/defaults.ts'
import cloudflareModule from './cloudflare.py'
import hook from './hook.py'
import lookup from './lookup.py'
import rfc2136Module from './rfc2136.py'
import scriptModule from './script.py'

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

export interface DnsHook {
  /** Called with "add" or "remove", the record's name and the value. */
  readonly command: readonly string[]
  readonly files: readonly ManagedFile[]
  readonly packages: Readonly<Record<string, string>>
}

/** What one type of provider adds to the files and settings that all have. */
interface ProviderFiles {
  readonly settings: Readonly<Record<string, Json>>
  readonly files: readonly ManagedFile[]
  readonly hasSecret: boolean
  readonly packages?: Readonly<Record<string, string>>
}

const folder = '/etc/quorate/acme/dns'
const modules = { cloudflare: cloudflareModule, rfc2136: rfc2136Module, script: scriptModule }

export function dnsHook(name: string, settings: DnsHookSettings): DnsHook {
  const { type, waitSeconds, nameServers } = settings
  const own = providerFiles(name, settings)
  const secret = secretPlaceholder(name)
  const secretFile = providerFile(name, 'secret', '0600', [secret, '\n'])
  const secretSettings = own.hasSecret ? { secret: secret.secret, secretFile: secretFile.path } : {}
  const json = JSON.stringify({ name, type, waitSeconds, nameServers, ...own.settings, ...secretSettings }, null, 2)
  const settingsFile = providerFile(name, 'json', '0644', [`${json}\n`])
  return {
    // -B: Python would otherwise leave compiled modules in /etc.
    command: ['/usr/bin/python3', '-B', `${folder}/hook.py`, settingsFile.path],
    files: [
      programFile('hook', hook.text),
      programFile('lookup', lookup.text),
      programFile(type, modules[type].text),
      settingsFile,
      ...(own.hasSecret ? [secretFile] : []),
      ...own.files,
    ],
    packages: { 'bind9-dnsutils': '/usr/bin/dig', ...own.packages },
  }
}

function providerFiles(name: string, settings: DnsHookSettings): ProviderFiles {
  if (settings.type === 'cloudflare') return { settings: { api: settings.api }, files: [], hasSecret: true }
  if (settings.type === 'script') {
    const { file, text, hasSecret, packages } = settings
    const program = providerFile(name, 'script', '0700', [text])
    return { settings: { file, path: program.path }, files: [program], hasSecret, packages }
  }
  const { server, port, key, algorithm } = settings
  const secret = { ...secretPlaceholder(name), without: '"\\' }
  const keyText = [`key "${key}" { algorithm ${algorithm}; secret "`, secret, '"; };\n']
  const keyFile = providerFile(name, 'key', '0600', keyText)
  return { settings: { server, port, key, keyFile: keyFile.path }, files: [keyFile], hasSecret: true }
}

function secretPlaceholder(name: string): SecretPlaceholder {
  return { secret: `acme.dns.${name}`, kind: 'text', half: 'whole' }
}

function programFile(name: string, text: string): ManagedFile {
  const from = [serviceLabPath('acme', 'dns')]
  return defineFile({ path: `${folder}/${name}.py`, text: [text], from, onChange: noEffect })
}

function providerFile(name: string, extension: string, mode: string, text: FileContent): ManagedFile {
  const from = [serviceLabPath('acme', 'dns', name)]
  return defineFile({ path: `${folder}/${name}.${extension}`, mode, text, from, onChange: noEffect })
}
