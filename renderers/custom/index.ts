/**
 * Deploys user-supplied files, with unit actions, checks and probes declared in YAML. It uses only features that the
 * other services have too.
 */
import {
  hostLabPath,
  serviceLabPath,
  type HostEffect,
  type Group,
  type Part,
  type PerHost,
  type Renderer,
  type ManagedFile,
  type Lab,
  type LabEdit,
} from '../renderer.ts'
import { definePart, defineFile } from '../shared/model/defaults.ts'
import { compareEntries, listChangedKeys } from '../shared/model/compare-entries.ts'
import { unique, compareStrings } from '../shared/collections.ts'
import { definePool } from '../shared/service-members.ts'
import { includeProbeSchema } from '../shared/probe-schema.ts'
import { findUnknownInterruptions, validateCustomService, findUndeployedSources } from './problems.ts'
import { coversPath, destinationPath } from './item-files.ts'
import { toDestinationPath } from './source-lookup.ts'
import { masqueradingRulesForNewLab } from './new-lab-masquerading.ts'
import schema from './schema.json' with { type: 'json' }
import {
  customFilesSettingsByHost,
  customItems,
  omitBinaryContents,
  type CustomFilesSettings,
  type CustomItemSettings,
} from './settings.ts'

export const custom: Renderer<CustomFilesSettings> = {
  service: 'custom',
  version: 1,
  schema: includeProbeSchema(schema),
  problems: validateCustomService,
  groupProblems: findUnknownInterruptions,
  missed: findUndeployedSources,
  settings: customFilesSettingsByHost,
  storedSettings: omitBinaryContents,
  parts: (host, { kind, items }) => Object.entries(items).map(([name, item]) => itemPart(host, kind, name, item)),
  groups: itemGroups,
  transition: () => ({ kind: 'rolling' }),
  edits: describeCustomEdits,
  routing: masqueradingRulesForNewLab,
  reader: async () => (await import('./read.ts')).customFilesImportReader,
}

function itemPart(host: string, kind: 'node' | 'guest', name: string, item: CustomItemSettings): Part {
  const onChange = itemEffect(host, name, item, item.onChange)
  const from = [serviceLabPath('custom', name), hostLabPath({ name: host, kind })]
  const files = item.files.map(({ source, ...file }) => {
    const copy =
      source === undefined
        ? {}
        : ({ from: [{ file: `files/${source}`, path: [] }, ...from], isVerbatim: true } as const)
    return defineFile({ ...file, from, ...copy, onChange, ...removalPolicy(file.path) })
  })
  return definePart({
    id: `custom.${name}`,
    layer: item.layer,
    files,
    onRemove: itemEffect(host, name, item, item.onRemove),
    needs: { packages: item.packages, directories: item.directories, ...(item.folders && { folders: item.folders }) },
    check: item.check,
    probe: item.probe,
  })
}

function itemEffect(host: string, name: string, item: CustomItemSettings, acts: HostEffect['acts']): HostEffect {
  const ownMemberIds = item.minimum !== null && item.maxSeconds > 0 ? [memberId(name, host)] : []
  const interrupts = acts.length === 0 ? [] : [...ownMemberIds, ...item.interrupts.map((id) => `${id}@${host}`)]
  // The reserve of every rollback timer covers the default, which is therefore stated only for an interruption.
  const isTimed = interrupts.length > 0 || (acts.length > 0 && item.hasMaxSeconds === true)
  return { acts, interrupts, maxSeconds: isTimed ? item.maxSeconds : 0 }
}

/** Files for booting, networking and user accounts. The host has no usable fallback for them. */
const alwaysKeptPatterns = [
  /^\/etc\/(?:fstab|crypttab|hostname|hosts|resolv\.conf|nsswitch\.conf|modules|login\.defs|securetty|shells)$/,
  /^\/etc\/(?:passwd|shadow|group|gshadow)$/,
  /^\/etc\/(?:network|netplan|NetworkManager|wireguard|wpa_supplicant|pam\.d|security|ssh)\//,
  /^\/etc\/(?:systemd\/network|udev\/rules\.d|modprobe\.d|modules-load\.d)\//,
  /^\/etc\/(?:default\/grub|grub\.d\/|kernel\/|initramfs-tools\/|lvm\/|zfs\/|mdadm\/)/,
  /^\/etc\/sudoers$/,
  /^\/boot\//,
]

/** Files that grant access or allow traffic. A user who removes one from the lab wants it deleted from the host. */
const accessPatterns = [
  /\/\.ssh\/authorized_keys2?$/,
  /^\/etc\/ssh\/authorized_keys\//,
  /^\/etc\/sudoers\.d\//,
  /^\/etc\/nftables(?:\.conf$|\.d\/)/,
  /^\/etc\/sysctl(?:\.conf$|\.d\/)/,
]

/** Files whose removal the login that confirms a step puts to the test. */
const testedPattern = /^\/etc\/(?:ssh\/(?:sshd_config\.d|authorized_keys)|sudoers\.d)\/|\/\.ssh\/authorized_keys2?$/

/**
 * Returns the settings for a path that decide whether the file remains on a host after its entry in
 * services/custom.yaml is removed. Without some files, a host might fail to boot, become unreachable or refuse logins.
 */
function removalPolicy(path: string): Pick<ManagedFile, 'stays' | 'removal'> {
  const removal = testedPattern.test(path) ? 'tested' : 'manual'
  if (accessPatterns.some((pattern) => pattern.test(path))) return { stays: 'unless-taken-out', removal }
  return alwaysKeptPatterns.some((pattern) => pattern.test(path)) ? { stays: true, removal } : {}
}

/** Each entry of services/custom.yaml that sets `minimum` forms its own availability group. */
function itemGroups(all: PerHost<CustomFilesSettings>): readonly Group[] {
  const instances = Object.entries(all)
    .flatMap(([host, { items }]) => Object.entries(items).map(([name, item]) => ({ host, name, item })))
    .filter(({ item }) => item.minimum !== null)
    .toSorted((a, b) => compareStrings(a.name, b.name))
  return [...Map.groupBy(instances, ({ name }) => name)].map(([name, ofItem]) => {
    const members = ofItem.map(({ host, item }) => {
      const needs = item.needs.map((id) => [`${id}@${host}`])
      return { id: memberId(name, host), host, votes: 1, needs, provides: [], up: item.probe }
    })
    const { minimum, soak } = ofItem[0]!.item
    return { ...definePool(`custom.${name}`, soak, members), minimum: Math.min(minimum ?? 0, members.length) }
  })
}

function memberId(name: string, host: string): string {
  return `custom.${name}@${host}`
}

/** Names the items that a change edits, because the user thinks of an item by its own name and not as "custom". */
function describeCustomEdits(before: Lab, after: Lab): readonly LabEdit[] {
  const next = customItems(after)
  const edited = compareEntries(customItems(before), next)
    .filter((item) => listChangedKeys(item.old, item.next).length > 0)
    .map(({ name }) => name)
  // A file's content is in files/HOST-OR-GROUP/PATH, and not in its item.
  const sources = [
    ...compareEntries(before.files, after.files),
    ...compareEntries(before.binaryFiles, after.binaryFiles),
  ]
  const paths = sources.map(({ name }) => toDestinationPath(name))
  for (const [name, { files }] of Object.entries(next))
    if (files.some((file) => paths.some((path) => coversPath(destinationPath(file), path)))) edited.push(name)
  return unique(edited).map((name) => {
    const action = Object.hasOwn(next, name) ? 'Configures' : 'Removes'
    return { action, subject: name, noun: 'service', part: `custom.${name}` }
  })
}
