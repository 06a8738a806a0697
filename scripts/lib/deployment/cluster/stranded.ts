/** What becomes of the guests of a node that is gone for good: told by what all nodes share. Pure. */
import { entriesIn } from '../../bundle/entries/format.ts'
import { sections } from '../../bundle/entries/sections.ts'
import { isSharedStorage, parseStorages } from './config/storages.ts'

export interface Stranded {
  /** Its VMID. */
  readonly id: string
  /** The folder that its definition is in, on its node. */
  readonly kind: 'lxc' | 'qemu-server'
  /** Empty where the definition has none. */
  readonly name: string
  readonly fate: Fate
}

export type Fate =
  /** Its disks went with the node. `storage`: that of the first. */
  | { readonly kind: 'lost'; readonly storage: string | null }
  /** Another node has a copy of its disks, by replication. */
  | { readonly kind: 'copied'; readonly node: string }
  /** It has no disk that was on the node itself. */
  | { readonly kind: 'whole' }
  /** HA looks after it, and must find its definition where it is. */
  | { readonly kind: 'managed' }

/** The texts of files below /etc/pve, one character per byte, empty where there is none. */
export interface Shared {
  /** storage.cfg */
  readonly storages: string
  /** replication.cfg */
  readonly jobs: string
  /** ha/resources.cfg */
  readonly resources: string
}

/** `text`: the guest's own definition. `living`: nodes that are there. */
export function strandedOf(
  guest: Pick<Stranded, 'id' | 'kind'>,
  text: string,
  shared: Shared,
  living: readonly string[],
): Stranded {
  // Snapshots and what waits for the next start stand behind the first bracket.
  const own = text.split(/^\[/m)[0] ?? ''
  const name = /^(?:hostname|name):[ \t]*(\S+)/m.exec(own)?.[1] ?? ''
  return { ...guest, name, fate: fateOf(guest, own, shared, living) }
}

const drives = { lxc: /^(?:rootfs|mp\d+)$/, 'qemu-server': /^(?:ide|sata|scsi|virtio|efidisk|tpmstate)\d+$/ }

function fateOf(
  { id, kind }: Pick<Stranded, 'id' | 'kind'>,
  text: string,
  shared: Shared,
  living: readonly string[],
): Fate {
  if (entriesIn(sections, shared.resources).has(id)) return { kind: 'managed' }
  const disks = text.split('\n').flatMap((line) => {
    const [, key = '', value = ''] = /^([a-z]+\d*):[ \t]*(.+)$/.exec(line) ?? []
    const [volume = '', ...options] = value.split(',')
    return !drives[kind].test(key) || volume === 'none' || options.includes('media=cdrom') ? [] : [{ volume, options }]
  })
  const storages = parseStorages(shared.storages)
  const isShared = (storage: string | null) => [storages.get(storage ?? '') ?? []].flat().some(isSharedStorage)
  const local = disks.filter(({ volume }) => !isShared(storageOf(volume)))
  if (local.length === 0) return { kind: 'whole' }
  const copy = local.some(({ options }) => options.includes('replicate=0')) ? null : copyOf(id, shared.jobs, living)
  return copy === null ? { kind: 'lost', storage: storageOf(local[0]?.volume ?? '') } : { kind: 'copied', node: copy }
}

/** Null for a path of the node's own. */
function storageOf(volume: string): string | null {
  return /^([A-Za-z][\w.-]*):/.exec(volume)?.[1] ?? null
}

/** The first living node that the guest was copied to. A job that is being removed takes its copies away. */
function copyOf(id: string, jobs: string, living: readonly string[]): string | null {
  const targets = [...entriesIn(sections, jobs)].flatMap(([job, text]) =>
    job.replace(/-\d+$/, '') === id && propertyOf(text, 'remove_job') === null
      ? [propertyOf(text, 'target') ?? '']
      : [],
  )
  return targets.find((target) => living.includes(target)) ?? null
}

function propertyOf(section: string, key: string): string | null {
  const line = section.split('\n').find((each) => each.trim().split(/\s+/)[0] === key)
  return line === undefined ? null : (line.trim().split(/\s+/)[1] ?? '')
}
