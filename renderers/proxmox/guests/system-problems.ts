/** Reports a guest whose `os` is not the system that it is created with. */
import type { Lab } from '../../renderer.ts'
import type { Reporter } from '../../shared/model/findings.ts'
import type { Guest } from '../../shared/model/lab.ts'
import { resolveGuestSource, type GuestWithCreateOptions } from './guest-spec.ts'

type GuestOs = NonNullable<Guest['os']> | 'debian'

/** The words by which templates, images and installers name their system. Devuan is "other", because it lacks systemd. */
const wordsByOs: Readonly<Record<GuestOs, string>> = {
  debian: 'debian bullseye bookworm trixie forky',
  ubuntu: 'ubuntu focal jammy noble resolute',
  other: `alma almalinux alpine archlinux centos coreos devuan fedora flatcar freebsd gentoo haos hassos netbsd nixos
    openbsd openeuler opensuse openwrt opnsense oraclelinux pfsense rhel rocky rockylinux sles talos truenas vyos win windows`,
}

const osByWord: ReadonlyMap<string, GuestOs> = new Map(
  (['debian', 'ubuntu', 'other'] as const).flatMap((os) =>
    wordsByOs[os].split(/\s+/).map((word) => [word, os] as const),
  ),
)

interface SystemClue {
  /** Below `create`. */
  readonly path: readonly string[]
  /** Completes a sentence that starts with the guest's name. */
  readonly text: string
  readonly os: GuestOs
  /** False for a word in a name that the user may have chosen, of a file or of a server. Talos's files lack its name. */
  readonly isCertain: boolean
  /** Of a published template or image of Debian. */
  readonly release?: string | undefined
}

export function checkGuestSystem(report: Reporter, host: GuestWithCreateOptions, lab: Lab): void {
  const { os = 'debian', create } = host.guest
  // Any system can be left alone. An import has found out what an existing guest runs.
  if (os === 'other' || create.existing === true) return
  const [ofSource, ofOstype] = [findSourceClue(host, lab), findOstypeClue(host)]
  const clue = [ofSource, ofOstype].find((each) => each !== null && each.os !== os)
  if (clue == null) return checkDebianRelease(report, host, ofSource)
  if (ofSource !== null && clue === ofOstype) {
    // Proxmox VE sets a container's network up by its type, whereas a VM only gets other defaults.
    const severity = host.guest.type === 'lxc' && clue.os === 'other' ? 'acceptableError' : 'warning'
    const message = `${host.name} ${ofSource.text}, but ${clue.text}`
    return report.at(...clue.path)[severity]('os-mismatch', message, 'remove "ostype"')
  }

  const item = report.at(...clue.path)
  const mismatch = `${host.name} ${clue.text}, but "os" is ${os === 'debian' ? 'debian (the default)' : os}`
  const help = `write  os: ${clue.os}  beside "create"`
  if (clue.os !== 'other')
    return item.warning('os-mismatch', `${mismatch}, so quorate takes it for the wrong system`, help)
  const message = `${mismatch}, so a deployment would try to log in and manage it as ${os === 'debian' ? 'Debian' : 'Ubuntu'}`
  if (clue.isCertain) item.acceptableError('os-mismatch', message, help)
  else item.warning('os-mismatch', message, `${help}, or accept this warning if the name is misleading`)
}

/** Only a warning, because the guest may have been upgraded since it was created. */
function checkDebianRelease(report: Reporter, { name, debian }: GuestWithCreateOptions, clue: SystemClue | null): void {
  if (debian === undefined || clue?.release === undefined || clue.release === String(debian)) return
  const message = `${name} ${clue.text}, but "debian" is ${debian}, so checks and rehearsals assume the wrong release`
  const help = `write  debian: ${clue.release}  beside "create", or change "${clue.path[0]}" to Debian ${debian}, which affects only a new guest`
  report.at(...clue.path).warning('os-mismatch', message, help)
}

function findSourceClue(host: GuestWithCreateOptions, lab: Lab): SystemClue | null {
  const source = resolveGuestSource(lab, host)
  if (source.kind === 'existing' || source.kind === 'clone') return null
  const address = source.kind === 'template' ? source.name : (source.download?.url ?? source.volume)
  // A URL may have credentials, which another rule reports.
  const { server = '', file = '' } =
    /^(?:https?:\/\/(?:[^/]*@)?(?<server>[^/]*))?[^?#]*?(?<file>[^/?#]*)(?:[?#]|$)/.exec(address)?.groups ?? {}
  const inFile = splitIntoWords(file.replace(/^arch-linux/i, 'archlinux'))
  const inServer = splitIntoWords(server)
  const word = [...inFile, ...inServer].find((each) => osByWord.has(each))
  if (word === undefined) return null

  // A template without a storage is a name in Proxmox VE's catalogue.
  const isPublished = (source.kind === 'template' && !/[:/]|\.tar\b/.test(address)) || hasPublishedForm(file)
  const namesManagedSystem = inFile.some((each) => (osByWord.get(each) ?? 'other') !== 'other')
  const text = `is created from ${file}${inFile.includes(word) ? '' : ` of ${server}`}`
  return {
    path: [source.kind],
    text,
    os: osByWord.get(word)!,
    isCertain: (word === inFile[0] && isPublished && !namesManagedSystem) || /(?:^|\.)talos\.dev$/.test(server),
    release: /^debian-(1[23])[-.]/.exec(file)?.[1],
  }
}

/** Publishers put a version behind the system and its edition, or name the architecture or the kind of image. */
function hasPublishedForm(file: string): boolean {
  const version = /^[a-z]+(?:[-_](?:base|ce|cloud|coreos|generic|leap|linux|ova|scale|server|stream))*[-_]?v?\d/i
  return version.test(file) || /amd64|x86[-_]64|arm64|aarch64|cloudimg|genericcloud|production_/i.test(file)
}

function splitIntoWords(text: string): readonly string[] {
  return text.toLowerCase().match(/[a-z]+/g) ?? []
}

/** In an "unmanaged" container, Proxmox VE sets up neither the network nor the SSH keys. */
function findOstypeClue({ guest: { type, create } }: GuestWithCreateOptions): SystemClue | null {
  const ostype = String(create.options?.['ostype'] ?? '')
  const ofContainer = ostype === 'unmanaged' ? 'other' : osByWord.get(ostype)
  const ofVm = /^(?:w[ivx2]|solaris)/.test(ostype) ? 'other' : undefined
  const os = type === 'lxc' ? ofContainer : ofVm
  return os === undefined
    ? null
    : { path: ['options', 'ostype'], text: `has the "ostype" ${ostype}`, os, isCertain: true }
}
