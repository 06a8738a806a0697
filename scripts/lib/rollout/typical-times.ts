/** How long the work outside the steps typically takes, and which work has no typical time. */
import { sumBy } from '../../../renderers/shared/collections.ts'

/**
 * In seconds. "Measured" is from `npm run test:proxmox`, which runs the real Proxmox VE programs on two cores, with
 * simulated ZFS. "Assumed" has not been measured.
 */
export const typicalSeconds = {
  /** A few round trips, which do not change a rounded total. */
  bookkeeping: 0,
  /** Measured: Proxmox VE's tools need about a second each to start. */
  hostCommands: 2,
  /** Assumed: one check of a host and its groups. */
  healthCheck: 10,
  /** Measured: about 30 s for HA to act on a request, because its managers run every ten seconds. */
  haRequest: 30,
  /** Measured: 35 s for NUT on three nodes, one after another. */
  installPackages: 10,
  /** Measured: 12 s for "pct create" and "pct start". Assumed to be the same for "qm". */
  createGuest: 12,
  /** Measured: the rest of the 17 to 20 s until quorate has logged in to a new container. */
  firstContainerBoot: 7,
  /** Assumed: a cloud image boots, and cloud-init prints the host keys. */
  firstVmBoot: 50,
  /** Measured: 3 to 30 s for containers. */
  stopGuests: 15,
  /** Measured: 17 to 45 s for containers. */
  startGuests: 30,
  /** Assumed: until the guest's services answer again. */
  rebootGuest: 60,
  /** Assumed: the checks, locks and snapshots around the copying of a migration, a backup or a restore. */
  prepareTransfer: 15,
  /** Measured: 9 to 10 s. */
  createCluster: 10,
  /** Measured: 26 to 40 s for a join. Assumed to be the same for a node that leaves, and for a quorum device. */
  changeClusterMember: 30,
  /** Assumed: apt's checks and triggers on one host. */
  updateHost: 20,
  /** Assumed: unpacking and configuring one package. */
  updatePackage: 3,
  /** Assumed: a server's firmware takes most of it. */
  rebootNode: 300,
  /** Assumed. */
  powerOffNode: 30,
} as const

/** Work whose time depends on the amount of data, or on something else that a plan cannot know. */
export interface VariableWork {
  readonly kind:
    | 'earlier-run'
    | 'running-task'
    | 'image-download'
    | 'template-download'
    | 'update-download'
    | 'data-copy'
    | 'disk-import'
    | 'clone'
    | 'backup'
    | 'restore'
    | 'migration'
    | 'drain'
    | 'replication'
    | 'ceph-recovery'
    | 'packages'
    | 'realm-sync'
    | 'service-task'
    | 'deployment'
  /** Usually a guest or a host. For a download of an image or a template, its URL or name. */
  readonly subject: string
}

export interface DurationEstimate {
  /** The typical time if nothing goes wrong, without `plus`. */
  readonly seconds: number
  /** Absent if there is none. */
  readonly plus?: readonly VariableWork[]
}

export function typicalTime(name: keyof typeof typicalSeconds): DurationEstimate {
  return { seconds: typicalSeconds[name] }
}

export function variableTime(kind: VariableWork['kind'], ...subjects: readonly string[]): DurationEstimate {
  return { seconds: 0, ...(subjects.length > 0 && { plus: subjects.map((subject) => ({ kind, subject })) }) }
}

/** For work that is done one after another. Lists the same variable work only once. */
export function addDurations(durations: readonly (DurationEstimate | false | undefined)[]): DurationEstimate {
  const all = durations.filter((duration) => typeof duration === 'object')
  const plus = new Map(all.flatMap((each) => each.plus ?? []).map((work) => [`${work.kind} ${work.subject}`, work]))
  return { seconds: sumBy(all, ({ seconds }) => seconds), ...(plus.size > 0 && { plus: [...plus.values()] }) }
}

/** For the migration, backup or restore of guests, one after another. */
export function transferTime(kind: 'migration' | 'backup' | 'restore', ...guests: readonly string[]): DurationEstimate {
  return { ...variableTime(kind, ...guests), seconds: guests.length * typicalSeconds.prepareTransfer }
}
