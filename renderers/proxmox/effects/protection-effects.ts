/** Backups, replication and HA that start, stop or get weaker. */
import { defineEffect, serviceOf, without, type Lab, type LabEffect } from '../../renderer.ts'
import { defaultRetention } from '../ha/backups.ts'
import { copiesOf, survivors, withSurvivors } from '../ha/survivors.ts'
import type { ProxmoxService } from '../schema.ts'
import type { GuestPair } from './guest-pairs.ts'

const backupStarted = defineEffect('backup-started', 'info', 'Starts backups of', 'guest')
const backupStopped = defineEffect('backup-stopped', 'unprotected', 'Stops backups of', 'guest')
const backupReduced = defineEffect('backup-reduced', 'unprotected', 'Reduces backups of', 'guest')
const backupsMoved = defineEffect('backups-moved', 'info', 'Sends backups to', 'storage')
const retentionShortened = defineEffect('retention-shortened', 'loss', 'Deletes older backups on', 'storage', false)
const replicationStarted = defineEffect('replication-started', 'info', 'Starts replication of', 'guest')
const replicationStopped = defineEffect('replication-stopped', 'unprotected', 'Stops replication of', 'guest', false)
const replicationReduced = defineEffect('replication-reduced', 'unprotected', 'Reduces replication of', 'guest')
const haArmed = defineEffect('ha-armed', 'info', 'Turns on HA for', 'guest')
const haReleased = defineEffect('ha-released', 'unprotected', 'Turns off HA for', 'guest')
const haStopped = defineEffect('guest-stopped', 'outage', 'Shuts down', 'guest')

export function protectionEffects(before: Lab, after: Lab, pairs: readonly GuestPair[]): readonly LabEffect[] {
  const [old, next] = [readProtection(before), readProtection(after)]
  return [
    ...describeRetention(old.service, next.service, pairs),
    ...pairs.flatMap((pair) => {
      const names = [pair.old?.name ?? '', pair.next?.name ?? ''] as const
      return [
        ...describeBackup(pair),
        ...describeReplication(pair, old.replicas.get(names[0]) ?? [], next.replicas.get(names[1]) ?? []),
        ...describeHa(pair.name, old.haStates.get(names[0]), next.haStates.get(names[1])),
      ]
    }),
  ]
}

/** The maps are by guest name. */
interface Protection {
  readonly service: ProxmoxService | null
  readonly replicas: ReadonlyMap<string, readonly string[]>
  readonly haStates: ReadonlyMap<string, string>
}

function readProtection(lab: Lab): Protection {
  const service = serviceOf<ProxmoxService>(lab, 'proxmox')
  const resources = Object.entries((service === null ? undefined : withSurvivors(lab, service).ha)?.resources ?? {})
  return {
    service,
    replicas: new Map(survivors(lab).map((each) => [each.host.name, copiesOf(each) === null ? [] : each.nodes])),
    haStates: new Map(
      resources.flatMap(([name, { state = 'started' }]) => (state === 'ignored' ? [] : [[name, state]])),
    ),
  }
}

function describeRetention(
  before: ProxmoxService | null,
  after: ProxmoxService | null,
  pairs: readonly GuestPair[],
): readonly LabEffect[] {
  const [old, next] = [before?.backups, after?.backups]
  const isInUse = pairs.some((pair) => pair.old?.guest.backup !== undefined && pair.next?.guest.backup !== undefined)
  if (old === undefined || next === undefined || !isInUse) return []
  if (old.storage !== next.storage)
    return [backupsMoved(next.storage, `New backups go to ${next.storage}. Those on ${old.storage} stay there.`)]
  const shorter = (['days', 'weeks', 'months', 'years'] as const).flatMap((unit) => {
    const [was = 0, is = 0] = [old, next].map(({ keep = defaultRetention }) => keep[unit])
    return is < was ? [`${unit} ${was} → ${is}`] : []
  })
  const detail = `Older backups on ${next.storage} will be deleted at the next backup run (${shorter.join(', ')}).`
  return shorter.length === 0 ? [] : [retentionShortened(next.storage, detail)]
}

function describeBackup({ name, old, next }: GuestPair): readonly LabEffect[] {
  const [was, is] = [old?.guest.backup, next?.guest.backup]
  if (is === undefined)
    return was === undefined ? [] : [backupStopped(name, `${name} is no longer backed up. Its backups stay.`)]
  const excluded = Object.entries(next?.guest.create?.mounts ?? {}).flatMap(([folder, { backup }]) => {
    const mount = old?.guest.create?.mounts?.[folder]
    return backup === false && mount !== undefined && mount.backup !== false ? [folder] : []
  })
  const effect = was === 'daily' ? backupReduced : backupStarted
  return [
    ...(was === is ? [] : [effect(name, `${name} is backed up ${is}.`)]),
    ...excluded.map((folder) => backupReduced(name, `${folder} of ${name} is no longer backed up.`)),
  ]
}

function describeReplication(
  { name, old, next }: GuestPair,
  oldNodes: readonly string[],
  nodes: readonly string[],
): readonly LabEffect[] {
  const [was = Infinity, is = 0] = [old?.guest.lossMinutes, next?.guest.lossMinutes]
  const gone = without(oldNodes, nodes)
  if (nodes.length === 0 && gone.length > 0) {
    if (next === undefined) return []
    return [replicationStopped(name, `${name} is no longer replicated, and its replicas are deleted.`)]
  }
  const added = without(nodes, [...oldNodes, next?.guest.node ?? ''])
  return [
    ...(added.length === 0 ? [] : [replicationStarted(name, `${name} is replicated to ${added.join(', ')}.`)]),
    ...(gone.length === 0 ? [] : [replicationReduced(name, `${name} loses its replica on ${gone.join(', ')}.`)]),
    ...(nodes.length > 0 && is > was
      ? [replicationReduced(name, `${name} may lose ${is} min of data if its node fails, instead of ${was}.`)]
      : []),
  ]
}

function describeHa(name: string, was: string | undefined, is: string | undefined): readonly LabEffect[] {
  if (was === is) return []
  if (is === undefined) return [haReleased(name, `HA no longer restarts ${name} if its node fails.`)]
  if (is !== 'started') return [haStopped(name, `HA shuts ${name} down, because its state is "${is}".`)]
  return [haArmed(name, `HA restarts ${name} if its node fails. That node reboots if it loses quorum.`)]
}
