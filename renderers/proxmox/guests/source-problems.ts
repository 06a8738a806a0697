/** Reports a guest's source if it is missing, ambiguous or unusable. */
import {
  errorFinding,
  hostLabPath,
  keyErrorFinding,
  serviceDefinition,
  warningFinding,
  type Finding,
  type Lab,
} from '../../renderer.ts'
import type { FileDownload } from '../../shared/model/guest-create-options.ts'
import type { ProxmoxService } from '../schema.ts'
import { resolveDownload } from './guest-source.ts'
import { storageAcceptsContentOnNode, type GuestWithCreateOptions } from './guest-spec.ts'
import { findVendorDataProblems } from './vendor-data-problems.ts'

export function findGuestSourceProblems(lab: Lab, host: GuestWithCreateOptions): readonly Finding[] {
  const { type, create } = host.guest
  const common = [...conflictProblems(host), ...cloneProblems(lab, host)]
  if (type === 'lxc') return [...containerProblems(host), ...common]
  return [
    ...vmProblems(host),
    ...common,
    ...downloadProblems(lab, host, 'image', create.imageDownload),
    ...downloadProblems(lab, host, 'iso', create.isoDownload),
    ...findVendorDataProblems(lab, host),
  ]
}

/** Returns the source keys in the guest's file that apply to its type. */
function listSourceKeys({ guest: { type, create } }: GuestWithCreateOptions): readonly string[] {
  const { image, imageDownload, iso, isoDownload, template, clone, existing } = create
  const own = type === 'vm' ? { image: image ?? imageDownload, iso: iso ?? isoDownload } : { template }
  return Object.entries({ ...own, clone, existing }).flatMap(([key, value]) => (value === undefined ? [] : [key]))
}

function conflictProblems(host: GuestWithCreateOptions): readonly Finding[] {
  const [first, ...others] = listSourceKeys(host)
  return others.map((key) => {
    const message = `${host.name} has both "${first}" and "${key}", but a guest has only one source`
    return keyErrorFinding('conflicting-sources', hostLabPath(host, 'create', key), message, 'remove one of them')
  })
}

function containerProblems(host: GuestWithCreateOptions): readonly Finding[] {
  if (host.guest.os !== 'other' || listSourceKeys(host).length > 0) return []
  const message = `${host.name} has "os: other", so it has no default template`
  const help = 'name one that "pveam available" lists, without its version:  template: alpine-3.22-default'
  return [keyErrorFinding('container-without-template', hostLabPath(host, 'create'), message, help)]
}

function vmProblems(host: GuestWithCreateOptions): readonly Finding[] {
  const keys = listSourceKeys(host)
  if (keys.length === 0) {
    const message = `${host.name} is a VM, so it needs an "image" to create its disk from`
    const help = [
      'name a cloud image on its node:  image: local:import/debian-13-genericcloud-amd64.qcow2',
      'or one to download:  image: { url: URL, sha256: CHECKSUM }',
      'or use "clone" or "iso"; for a VM that is already installed:  existing: true',
    ].join('  ')
    return [keyErrorFinding('vm-without-image', hostLabPath(host, 'create'), message, help)]
  }
  if (keys.join() !== 'iso' || host.guest.os === 'other') return []
  const message = `the deployment that creates ${host.name} stops until you have installed its system on the console`
  const help =
    'once it is installed, replace "iso" with  existing: true  or, if quorate need not log in, write  os: other'
  return [warningFinding('installed-by-hand', hostLabPath(host, 'create', 'iso'), message, help)]
}

/** Proxmox VE cannot start a template, so no guest of the lab is one. */
function cloneProblems(lab: Lab, host: GuestWithCreateOptions): readonly Finding[] {
  const { clone } = host.guest.create
  if (clone === undefined) return []
  const owner = Object.values(lab.hosts).find(({ guest }) => guest?.vmid === clone)
  if (owner === undefined) return []
  const message = `VMID ${clone} belongs to the guest ${owner.name}, but only a template can be cloned`
  const help = 'write the VMID of a template, which has no file in lab/guests/'
  return [errorFinding('clone-of-a-guest', hostLabPath(host, 'create', 'clone'), message, help)]
}

/** A user name or password before the host, or a query parameter that grants access. */
const credentialsPattern =
  /^https?:\/\/[^/?#]*@|[?&;](?:[\w-]*(?:token|signature|credential|password|secret|api[_-]?key)|sig|key|auth)=/i

function downloadProblems(
  lab: Lab,
  host: GuestWithCreateOptions,
  key: 'image' | 'iso',
  download: FileDownload | undefined,
): readonly Finding[] {
  if (download === undefined) return []
  const at = (...path: readonly string[]) => hostLabPath(host, 'create', key, ...path)
  const problems: Finding[] = []
  if ((download.sha256 === undefined) === (download.sha512 === undefined)) {
    const message = `the "${key}" of ${host.name} needs exactly one checksum`
    const help = 'write either "sha256" or "sha512", as published for the file at that URL'
    problems.push(keyErrorFinding('download-checksum', at(), message, help))
  }
  if (credentialsPattern.test(download.url)) {
    const message = 'the URL contains credentials, which would be visible in git, plans and logs'
    const help = `use a public URL, or upload the file to the node and name its volume in "${key}"`
    problems.push(errorFinding('download-credentials', at('url'), message, help))
  } else if (/[/._-](?:latest|current)[/._-]/.test(download.url)) {
    const message = 'the file at this URL changes with each release, and the checksum will then stop matching'
    problems.push(warningFinding('download-not-pinned', at('url'), message, 'use a URL with a date or version'))
  }
  const { node } = host.guest
  const { storage: id, content } = resolveDownload(lab, node, key === 'iso' ? 'iso' : 'import', download)
  const storages = serviceDefinition<ProxmoxService>(lab, 'proxmox')?.storage ?? {}
  const storage = Object.hasOwn(storages, id) ? storages[id] : undefined
  if (storage !== undefined && !storageAcceptsContentOnNode(storage, node, content)) {
    const message = `the storage "${id}" cannot keep the "${key}" of ${host.name} on ${node}`
    const help = `add ${content} to the "content" of "${id}" in services/proxmox.yaml, or name another "storage"`
    problems.push(errorFinding('storage-without-downloads', at(), message, help))
  }
  return problems
}
