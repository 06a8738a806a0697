/** Reads what the simulated hosts have. It uses none of quorate's parsers, so that it does not share their faults. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { SimulatedLab } from '../../../scripts/lib/simulator/lab.ts'
import { guestSlots, nodeNames, vmids, type ModelNode, type ModelVmid } from './lab-model.ts'

type Settings = Readonly<Record<string, string>>

export interface ObservedGuest {
  readonly node: ModelNode
  readonly isRunning: boolean
  readonly settings: Settings
  readonly pending: Settings
  /** The name that a running VM still has, if it was renamed after its start. */
  readonly bootName: string | undefined
  /** The random content of each volume on the guest's node, by volume ID. */
  readonly volumes: Settings
}

export interface ClusterState {
  readonly guests: ReadonlyMap<ModelVmid, ObservedGuest>
  /** The files below /etc, by "HOST:PATH". A guest is named by its VMID, and the shared /etc/pve by "cluster". */
  readonly files: Settings
  /** The content of each backup, by file name. */
  readonly backups: Settings
  /** The content of each protected backup. */
  readonly finalBackups: readonly string[]
}

/** The boot guard belongs to quorate itself, and stays after a rollback. */
const guardUnit = /(^|\/)quorate-guard[^/]*\.service$/

export function readClusterState(hosts: SimulatedLab): ClusterState {
  const folders = [
    ...nodeNames.map((node) => [node, hosts.folder(node)] as const),
    ...vmids.map((vmid) => [vmid, hosts.folder(guestSlots[vmid].names[0])] as const),
  ]
  const own = folders.flatMap(([host, folder]) =>
    readFiles(join(folder, 'etc')).map(([path, text]) => [`${host}:/etc/${path}`, text] as const),
  )
  const shared = readFiles(join(hosts.folder('pve1'), 'etc/pve'))
    .filter(([path]) => path.endsWith('.cfg'))
    .map(([path, text]) => [`cluster:/etc/pve/${path}`, text] as const)
  const readOnNodes = (folder: string) => nodeNames.flatMap((node) => readFiles(join(hosts.folder(node), folder)))
  const backups = Object.fromEntries(readOnNodes('run/backups'))
  return {
    guests: new Map(vmids.flatMap((vmid) => nodeNames.flatMap((node) => readGuest(hosts, node, vmid)))),
    files: Object.fromEntries([...own.filter(([path]) => !guardUnit.test(path)), ...shared]),
    backups,
    finalBackups: readOnNodes('run/protected').flatMap(([name]) => backups[name] ?? []),
  }
}

function readGuest(hosts: SimulatedLab, node: ModelNode, vmid: ModelVmid): (readonly [ModelVmid, ObservedGuest])[] {
  const root = hosts.folder(node)
  const kind = guestSlots[vmid].type === 'lxc' ? 'lxc' : 'qemu-server'
  const path = join(root, 'etc/pve/nodes', node, kind, `${vmid}.conf`)
  if (!existsSync(path)) return []
  const [main = '', ...sections] = readFileSync(path, 'utf8').split(/^(?=\[)/m)
  const volumes = readFiles(join(root, 'run/volumes')).filter(([name]) => name.includes(`.vm-${vmid}-`))
  const guest = {
    node,
    isRunning: existsSync(join(root, 'run/guests', String(vmid))),
    settings: parseSettings(main),
    pending: parseSettings(sections.find((section) => /^\[(PENDING|pve:pending)\]/.test(section)) ?? ''),
    bootName: parseSettings(sections.find((section) => section.startsWith('[special:cloudinit]')) ?? '')['name'],
    volumes: Object.fromEntries(volumes.map(([name, content]) => [name.replace('.', ':'), content])),
  }
  return [[vmid, guest]]
}

function parseSettings(section: string): Settings {
  return Object.fromEntries([...section.matchAll(/^(\w+): (.*)$/gm)].map(([, key = '', value = '']) => [key, value]))
}

/** Follows no symbolic link below the folder. */
function readFiles(folder: string, below = ''): (readonly [path: string, text: string])[] {
  try {
    return readdirSync(join(folder, below), { withFileTypes: true }).flatMap((item) => {
      const path = join(below, item.name)
      if (item.isDirectory()) return readFiles(folder, path)
      return item.isFile() ? readFile(folder, path) : []
    })
  } catch (error) {
    return ignoreMissing(error)
  }
}

function readFile(folder: string, path: string): (readonly [path: string, text: string])[] {
  try {
    return [[path, readFileSync(join(folder, path), 'utf8')]]
  } catch (error) {
    return ignoreMissing(error)
  }
}

/** The work of a killed run may remove a file at any moment. */
function ignoreMissing(error: unknown): [] {
  if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
  return []
}

/** The key of the first disk in the guest's configuration. */
export const firstDiskKey = (vmid: ModelVmid): string => (guestSlots[vmid].type === 'lxc' ? 'rootfs' : 'scsi0')
export const secondDiskKey = (vmid: ModelVmid): string => (guestSlots[vmid].type === 'lxc' ? 'mp0' : 'scsi1')
export const nameKey = (vmid: ModelVmid): string => (guestSlots[vmid].type === 'lxc' ? 'hostname' : 'name')

/** 0 if there is no such disk. */
export const diskGiB = (setting = ''): number => Number(/\bsize=(\d+)G/.exec(setting)?.[1] ?? 0)

interface BackupJob {
  readonly vmids: readonly number[]
  readonly storage: string | undefined
  /** For how long it keeps backups. */
  readonly days: number
}

export function listBackupJobs({ files }: ClusterState): readonly BackupJob[] {
  return (files['cluster:/etc/pve/jobs.cfg'] ?? '')
    .split(/^(?=vzdump:)/m)
    .filter((section) => section.startsWith('vzdump:'))
    .map((section) => ({
      vmids: (/^\s+vmid (.*)/m.exec(section)?.[1] ?? '').split(',').map(Number),
      storage: /^\s+storage (.*)/m.exec(section)?.[1],
      days: Number(/keep-daily=(\d+)/.exec(section)?.[1] ?? Infinity),
    }))
}

/** The state as one value per fact, such as "110 memory", "110 pending cores", "pve1:/etc/hosts" or "backup NAME". */
export function listFacts({ guests, files, backups }: ClusterState): ReadonlyMap<string, string> {
  const prefixed = (prefix: string, values: Settings) =>
    Object.entries(values).map(([key, value]) => [`${prefix}${key}`, value] as const)
  return new Map([
    ...[...guests].flatMap(([vmid, { node, isRunning, settings, pending, volumes }]) => [
      ...prefixed(`${vmid} `, { ...settings, node, running: String(isRunning) }),
      ...prefixed(`${vmid} pending `, pending),
      ...prefixed(`${vmid} volume `, volumes),
    ]),
    ...Object.entries(files),
    ...prefixed('backup ', backups),
  ])
}
