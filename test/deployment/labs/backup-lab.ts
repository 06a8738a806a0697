/** Two simulated nodes whose container is backed up to a Proxmox Backup Server. */
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { renderers } from '../../../renderers/index.ts'
import { renderLab } from '../../../scripts/lib/bundle/render.ts'
import type { DeployRequest } from '../../../scripts/lib/engine/request.ts'
import { createSecretSource } from '../../../scripts/lib/secrets/sources.ts'
import { startTestBench } from '../bench.ts'
import { labValuesToSources } from '../../settings/lab-files.ts'
import { parseValidLab } from '../../definition/valid-lab.ts'
import { guestLabFiles } from './guest-lab.ts'

export interface BackupLab {
  /** By storage ID, the keys under `pbs` that differ from the usual ones. */
  readonly servers?: Readonly<Record<string, object>>
  /** The keys under `backups`. */
  readonly backups?: object
  /** By storage ID. A storage with a key is encrypted. */
  readonly keys?: Readonly<Record<string, string>>
  readonly password?: string
  /** Further files of the lab. */
  readonly files?: Readonly<Record<string, string>>
}

export function renderBackupLab({
  servers = { safe: {} },
  backups,
  keys = {},
  password = 'first',
  files: more,
}: BackupLab) {
  const storage = Object.entries(servers).map(([id, changed]) => {
    const usual = { server: 'backup.example.com', datastore: 'vms', username: 'lab@pbs', encrypted: id in keys }
    return [id, { pbs: { ...usual, ...changed }, content: ['backup'] }] as const
  })
  const service = {
    version: 9,
    watch: false,
    storage: Object.fromEntries(storage),
    backups: { storage: 'safe', ...backups },
  }
  const { 'services/hosts.yaml': _, ...files } = {
    ...guestLabFiles,
    'guests/wiki.yaml': 'type: lxc\nvmid: 110\nnode: pve1\naddresses: { public: 192.0.2.110 }\nbackup: daily\n',
    'services/proxmox.yaml': JSON.stringify(service),
    ...more,
  }
  const values = new Map<string, string>([
    ...Object.keys(servers).map((id) => [`proxmox.storage.${id}.password`, password] as const),
    ...Object.entries(keys).map(([id, key]) => [`proxmox.storage.${id}.key`, key] as const),
  ])
  const sources = labValuesToSources(files)
  const lab = parseValidLab(sources)
  const fingerprints = [...values].map(([id, value]) => [id, createHash('sha256').update(value).digest('hex')] as const)
  const { rendering } = renderLab(lab, renderers, Object.fromEntries(fingerprints))
  return { lab, rendering, secrets: createSecretSource((id) => values.get(id) ?? '') }
}

export type BackupBench = Awaited<ReturnType<typeof startBackupBench>>

export async function startBackupBench() {
  const bench = await startTestBench(renderBackupLab({}).rendering, 40, renderers, { proxmox: 'clustered' })
  const path = (name: string, node = 'pve1') => join(bench.lab.folder(node), name)
  const write = (name: string, text: string | null, node?: string) => {
    mkdirSync(dirname(path(name, node)), { recursive: true })
    if (text === null) rmSync(path(name, node), { force: true })
    else writeFileSync(path(name, node), text)
  }
  return {
    ...bench,
    path,
    write,
    read: (name: string) => (existsSync(path(name)) ? readFileSync(path(name), 'utf8') : ''),
    deployLab(lab: BackupLab, more: Partial<DeployRequest> = {}) {
      const { rendering, secrets } = renderBackupLab(lab)
      return bench.deploy(rendering, { secrets, ...more })
    },
    /** `until` is a text in storage.cfg or in the password that brings the storage online. Null brings it online now. */
    setOffline(until: string | null = '') {
      for (const node of ['pve1', 'pve2']) write('run/sim/offline-safe', until, node)
    },
    /** `ages` are in days. Null removes the reply, so that the storage may be offline. */
    haveBackups(ages: readonly number[] | null, id = 'safe', more: object = {}) {
      const rows = ages?.map((age) => {
        const ctime = Math.floor(bench.lab.clock.now() / 1000 - age * 86_400)
        return { vmid: 110, volid: `${id}:backup/ct/110/age-${age}`, ctime, ...more }
      })
      for (const query of ['content', 'content/110'])
        write(`run/sim/api/nodes/pve1/storage/${id}/${query}.json`, rows === undefined ? null : JSON.stringify(rows))
    },
  }
}
