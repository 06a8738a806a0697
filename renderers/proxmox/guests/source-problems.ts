/** Reports a guest's source and cloud-init data if they are missing, ambiguous or unusable. */
import type { Lab, GuestCreateOptions } from '../../renderer.ts'
import { formatDidYouMean } from '../../shared/did-you-mean.ts'
import { findSyntaxProblem } from '../../shared/formats/file-syntax.ts'
import { acceptsContent } from '../../shared/guests/storage-servers.ts'
import type { Reporter } from '../../shared/model/findings.ts'
import { omitUndefined } from '../../shared/collections.ts'
import { findGuestNameByVmid, findStorageDefinition } from '../definition.ts'
import {
  resolveDownload,
  defaultFileStorage,
  findSnippetStorage,
  findVendorDataFile,
  formatVendorData,
  type GuestWithCreateOptions,
} from './guest-spec.ts'
import { checkOverriddenKeys } from './user-data.ts'

export function checkGuestSource(report: Reporter, host: GuestWithCreateOptions, lab: Lab): void {
  const { type, os } = host.guest
  const [first, ...others] = listSourceKeys(host)
  if (first === undefined) checkMissingSource(report, host)
  if (first === 'iso' && others.length === 0 && os !== 'other') {
    const message = `the deployment that creates ${host.name} stops until you have installed its system on the console`
    const help =
      'once it is installed, replace "iso" with  existing: true  or, if quorate need not log in, write  os: other'
    report.at('iso').warning('installed-by-hand', message, help)
  }
  for (const key of others) {
    const message = `${host.name} has both "${first}" and "${key}", but a guest has only one source`
    report.at(key).keyError('conflicting-sources', message, 'remove one of them')
  }
  checkClone(report.at('clone'), host.guest.create, lab)
  if (type === 'lxc') return
  for (const key of ['image', 'iso'] as const) checkDownload(report.at(key), host, lab, key)
  checkVendorData(report.at('cloudInit'), host, lab)
  checkOverriddenKeys(report.at('cloudInit'), host, lab)
}

function checkMissingSource(report: Reporter, { name, guest }: GuestWithCreateOptions): void {
  if (guest.type === 'vm') {
    const help = [
      'name a cloud image on its node:  image: local:import/debian-13-genericcloud-amd64.qcow2',
      'or one to download:  image: { url: URL, sha256: CHECKSUM }',
      'or use "clone" or "iso"; for a VM that is already installed:  existing: true',
    ].join('  ')
    report.keyError('vm-without-image', `${name} is a VM, so it needs an "image" to create its disk from`, help)
  } else if (guest.os === 'other') {
    const help = 'name one that "pveam available" lists, without its version:  template: alpine-3.22-default'
    report.keyError('container-without-template', `${name} has "os: other", so it has no default template`, help)
  }
}

/** Returns the source keys in the guest's file that apply to its type. */
function listSourceKeys({ guest: { type, create } }: GuestWithCreateOptions): readonly string[] {
  const { image, imageDownload, iso, isoDownload, template, clone, existing } = create
  const own = type === 'vm' ? { image: image ?? imageDownload, iso: iso ?? isoDownload } : { template }
  return Object.keys(omitUndefined({ ...own, clone, existing }))
}

/** Proxmox VE cannot start a template, so no guest of the lab is one. */
function checkClone(report: Reporter, { clone }: GuestCreateOptions, lab: Lab): void {
  const owner = clone === undefined ? null : findGuestNameByVmid(lab, String(clone))
  if (owner === null) return
  const message = `VMID ${clone} belongs to the guest ${owner}, but only a template can be cloned`
  report.error('clone-of-a-guest', message, 'write the VMID of a template, which has no file in lab/guests/')
}

/** A user name or password before the host, or a query parameter that grants access. */
const credentialsPattern =
  /^https?:\/\/[^/?#]*@|[?&;](?:[\w-]*(?:token|signature|credential|password|secret|api[_-]?key)|sig|key|auth)=/i

function checkDownload(report: Reporter, host: GuestWithCreateOptions, lab: Lab, key: 'image' | 'iso'): void {
  const download = host.guest.create[key === 'iso' ? 'isoDownload' : 'imageDownload']
  if (download === undefined) return
  if ((download.sha256 === undefined) === (download.sha512 === undefined)) {
    const message = `the "${key}" of ${host.name} needs exactly one checksum`
    const help = 'write either "sha256" or "sha512", as published for the file at that URL'
    report.keyError('download-checksum', message, help)
  }
  if (credentialsPattern.test(download.url)) {
    const message = 'the URL contains credentials, which would be visible in git, plans and logs'
    const help = `use a public URL, or upload the file to the node and name its volume in "${key}"`
    report.at('url').error('download-credentials', message, help)
  } else if (/[/._-](?:latest|current)[/._-]/.test(download.url)) {
    const message = 'the file at this URL changes with each release, and the checksum will then stop matching'
    report.at('url').warning('download-not-pinned', message, 'use a URL with a date or version')
  }
  const { node } = host.guest
  const { storage: id, content } = resolveDownload(lab, node, key === 'iso' ? 'iso' : 'import', download)
  const storage = findStorageDefinition(lab, id)
  if (storage !== undefined && !acceptsContent(storage, node, content)) {
    const message = `the storage "${id}" cannot keep the "${key}" of ${host.name} on ${node}`
    const help = `add ${content} to the "content" of "${id}" in services/proxmox.yaml, or name another "storage"`
    report.error('storage-without-downloads', message, help)
  }
}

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

/** In JSON, the "n" of an escaped line break would join the first word of the next line, and hide a secret there. */
function unescapeWhitespace(json: string): string {
  return json.replaceAll(/\\./g, (pair) => (/[nrt]/.test(pair) ? (JSON.parse(`"${pair}"`) as string) : pair))
}

/** Proxmox VE does not start a VM with a larger file. */
const maxVendorDataLength = 2 ** 20

/** Reports data that cloud-init would ignore, or that must not be readable on the nodes. */
function checkVendorData(report: Reporter, host: GuestWithCreateOptions, lab: Lab): void {
  const { cloudInit } = host.guest.create
  if (cloudInit === undefined) return
  const path = findVendorDataFile(host.guest.create)
  const origin = path === null ? `the "cloudInit" of ${host.name}` : `lab/files/${path}`
  const text = formatVendorData(lab, host.guest.create)
  if (text === null) {
    const files = Object.keys(lab.files)
    const help = files.length === 0 ? `create ${origin}` : formatDidYouMean(path ?? '', files, 'file')
    return report.error('cloud-init-file-missing', `${origin} does not exist`, help)
  }
  if (!/^(?:#cloud-config|#!|## *template: *jinja)/.test(text)) {
    const message = `cloud-init would ignore ${origin}, because its first line does not say what it is`
    const help = `start the ${path === null ? 'text' : 'file'} with the line  #cloud-config`
    report.error('cloud-init-without-header', message, help)
  } else if (typeof cloudInit === 'string' && path === null) checkVendorText(report, origin, text)
  if (new TextEncoder().encode(text).length > maxVendorDataLength) {
    const message = `${origin} is larger than 1 MiB, which Proxmox VE does not accept`
    report.error('cloud-init-too-large', message, 'deploy large files with services/custom.yaml')
  }
  const plain = typeof cloudInit === 'string' ? text : unescapeWhitespace(text)
  const [secret] = secretPatterns.find(([, pattern]) => pattern.test(plain)) ?? []
  if (secret !== undefined) {
    const message = `${origin} contains ${secret}, but cloud-init data stays readable on every node`
    const help = 'remove it, and deploy secrets in a file of services/custom.yaml ("quorate explain custom")'
    report.error('cloud-init-secret', message, help)
  }
  if (findSnippetStorage(lab) === undefined && findStorageDefinition(lab, defaultFileStorage) !== undefined) {
    const message = `no storage accepts snippets on every node, so there is no place for ${origin}`
    const help = `add snippets to the "content" of "${defaultFileStorage}" in services/proxmox.yaml`
    report.error('storage-without-snippets', message, help)
  }
}

/** For text in the guest's file. A file in lab/files/ has its syntax checked there. */
function checkVendorText(report: Reporter, origin: string, text: string): void {
  if (/^#cloud-config[ \t]+\S/.test(text) || !text.trim().includes('\n')) {
    const message = `cloud-init would ignore the first line of ${origin}, but it is the only one or has the data`
    const help = 'write  cloudInit: |  which keeps the line breaks, and put the data on the lines below the header'
    return report.error('cloud-init-syntax', message, help)
  }

  const problem = /^#cloud-config\s/.test(text) ? findSyntaxProblem('vendor.yaml', text) : null
  if (problem === null) return
  const line = text.slice(0, problem.at.start).split('\n').length
  report.error('cloud-init-syntax', `line ${line} of ${origin} is not valid YAML: ${problem.message}`, problem.help)
}
