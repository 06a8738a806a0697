/** Reports `create.cloudInit` data that cloud-init would ignore, or that must not be readable on the nodes. */
import { errorFinding, hostLabPath, serviceDefinition, type Finding, type Lab } from '../../renderer.ts'
import { formatDidYouMeanHelp } from '../../shared/did-you-mean.ts'
import type { ProxmoxService } from '../schema.ts'
import { defaultFileStorage } from './guest-source.ts'
import type { GuestWithCreateOptions } from './guest-spec.ts'
import { findSnippetStorage, formatVendorData } from './vendor-data.ts'

const secretWords = 'pass(?:word|wd|phrase)|psk|secret|token|(?:api|access|auth|private|secret|activation)[_-]?key'
/** Excludes switches, variables, paths, and the value for which cloud-init generates a password. */
const secretValue = String.raw`\\?["']?(?!(?:true|false|yes|no|null|RANDOM)\b)[^\s"'\\$/{\[-]`

const secretPatterns: readonly (readonly [what: string, pattern: RegExp])[] = [
  ['a reference to a secret', /(?<![\w-])secrets?["']?[ \t]*:[ \t]*["']?\w|\{\{[^}\n]*\bsecrets\b/],
  ['a private key', /-----BEGIN [A-Z ]*PRIVATE KEY|AGE-SECRET-KEY-1/],
  ['a password hash', /\$(?:[1567y]|2[abxy]|gy)\$\S/],
  ['a password', /:\/\/[^/\s:@]*:[^/\s@]+@|\|\s*(?:sudo\s+)?chpasswd|\bchpasswd["']?:[^]{0,80}?\blist["']?:/],
  [
    'a password or token',
    new RegExp(String.raw`(?<![a-z/])(?:${secretWords})\\?["']?[ \t]*[:=][ \t]*${secretValue}`, 'i'),
  ],
  ['a password or token', new RegExp(String.raw`--(?:${secretWords})(?:[ \t]+|["'],\s*)${secretValue}`, 'i')],
]

/** Proxmox VE does not start a VM with a larger file. */
const maxVendorDataLength = 2 ** 20

export function findVendorDataProblems(lab: Lab, host: GuestWithCreateOptions): readonly Finding[] {
  const { cloudInit } = host.guest.create
  if (cloudInit === undefined) return []
  const at = hostLabPath(host, 'create', 'cloudInit')
  const origin = typeof cloudInit === 'string' ? `lab/files/${cloudInit}` : `the "cloudInit" of ${host.name}`
  const text = formatVendorData(lab, host.guest.create)
  if (text === null) {
    const files = Object.keys(lab.files)
    const path = typeof cloudInit === 'string' ? cloudInit : ''
    const help = files.length === 0 ? `create ${origin}` : formatDidYouMeanHelp(path, files, 'file')
    return [errorFinding('cloud-init-file-missing', at, `${origin} does not exist`, help)]
  }
  const problems: Finding[] = []
  if (!/^(?:#cloud-config|#!|## *template: *jinja)/.test(text)) {
    const message = `cloud-init would ignore ${origin}, because its first line does not say what it is`
    problems.push(errorFinding('cloud-init-without-header', at, message, 'start the file with the line  #cloud-config'))
  }
  if (new TextEncoder().encode(text).length > maxVendorDataLength) {
    const message = `${origin} is larger than 1 MiB, which Proxmox VE does not accept`
    problems.push(errorFinding('cloud-init-too-large', at, message, 'deploy large files with services/custom.yaml'))
  }
  const [secret] = secretPatterns.find(([, pattern]) => pattern.test(text)) ?? []
  if (secret !== undefined) {
    const message = `${origin} contains ${secret}, but cloud-init data stays readable on every node`
    const help = 'remove it, and deploy secrets in a file of services/custom.yaml ("quorate explain custom")'
    problems.push(errorFinding('cloud-init-secret', at, message, help))
  }
  const storages = serviceDefinition<ProxmoxService>(lab, 'proxmox')?.storage ?? {}
  if (findSnippetStorage(lab) === undefined && Object.hasOwn(storages, defaultFileStorage)) {
    const message = `no storage accepts snippets on every node, so there is no place for ${origin}`
    const help = `add snippets to the "content" of "${defaultFileStorage}" in services/proxmox.yaml`
    problems.push(errorFinding('storage-without-snippets', at, message, help))
  }
  return problems
}
