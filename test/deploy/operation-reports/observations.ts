/** For each kind of operation of a deployment, where its effect shows in the folders of simulated hosts. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

export interface Observation {
  /** `root` has a folder for each host. The values change exactly if the operation has an effect. */
  observe(root: string, subject: string): readonly string[]
  /** The operation's subject or result must name these values, and none that stayed. */
  readonly names?: 'added' | 'removed'
  /** It only reads, so it is done although nothing changes. */
  readonly isQuery?: true
}

/** The guests of the scenarios. docs is wiki after its rename. */
const vmids: Readonly<Record<string, number>> = { nas: 100, wiki: 110, docs: 110, shop: 120 }

const read = (...path: string[]): string => (existsSync(join(...path)) ? readFileSync(join(...path), 'utf8') : '')
const list = (...path: string[]): string[] => (existsSync(join(...path)) ? readdirSync(join(...path)) : [])
const match = (text: string, pattern: RegExp): string[] => [...text.matchAll(pattern)].map((found) => found[1] ?? '')

export const listHosts = (root: string): string[] => list(root).filter((name) => !name.startsWith('.'))

/** Each file of a folder, with its content. */
function readFiles(...folder: string[]): string[] {
  return list(...folder).map((name) => `${name}: ${read(...folder, name)}`)
}

function onEachHost(root: string, observe: (folder: string) => readonly string[]): string[] {
  return listHosts(root).flatMap((host) => observe(join(root, host)).map((value) => `${host} ${value}`))
}

const pve = (root: string, path: string): string => join(root, 'pve1/etc/pve', path)

function listGuests(root: string) {
  const folders = list(pve(root, 'nodes')).flatMap((node) => ['lxc', 'qemu-server'].map((type) => ({ node, type })))
  return folders.flatMap(({ node, type }) =>
    list(pve(root, `nodes/${node}/${type}`)).map((file) => {
      const config = read(pve(root, `nodes/${node}/${type}/${file}`))
      const vmid = Number.parseInt(file, 10)
      const [name = ''] = match(config, /^(?:host)?name: (.*)/gm)
      return { vmid, node, name, config, isRunning: existsSync(join(root, node, `run/guests/${vmid}`)) }
    }),
  )
}

/** Has no values while the guest does not exist. A subject may have more words after the guest's name. */
function ofGuest(observe: (guest: ReturnType<typeof listGuests>[number]) => readonly string[]): Observation['observe'] {
  return (root, subject) =>
    listGuests(root)
      .filter(({ vmid }) => vmid === vmids[subject.split(' ')[0]!])
      .flatMap(observe)
}

const clusterRecords = (folder: string): Observation => ({
  observe: (root) => readFiles(pve(root, `quorate/${folder}`)),
})

const subordinateIds = (file: string): Observation => ({
  observe: (root, host) => match(read(root, host, file), /^(.+)$/gm),
  names: 'added',
})

function listInstalledPackages(root: string, host: string): string[] {
  return list(root, host, 'run/sim/dpkg').filter((name) => read(root, host, 'run/sim/dpkg', name) === 'ii\n')
}

const listEnabledUnits = (folder: string): string[] => list(folder, 'etc/systemd/system/multi-user.target.wants')

function listRunningGuests(root: string): string[] {
  return listGuests(root).flatMap(({ name, isRunning }) => (isRunning ? [name] : []))
}

function listUnfinishedSteps(folder: string): string[] {
  const generations = join(folder, 'var/lib/quorate/generations')
  return list(generations).filter((name) => !list(generations, name).some((file) => /^(?:done|reverted)$/.test(file)))
}

const heldBackUnits: Observation = {
  observe: (root) =>
    onEachHost(root, (folder) =>
      match(read(folder, 'var/lib/quorate/packages/held'), /^(.+)$/gm).map((unit) => {
        const isActive = read(folder, 'run/sim/units', unit).includes('=active')
        return `${unit} ${isActive} ${listEnabledUnits(folder).includes(unit)}`
      }),
    ),
}

const pulledImages: Observation = {
  observe: (root, host) => [...new Set(match(read(root, host, 'run/sim/docker/objects'), /\tTag\t.*?([^/\n]+)$/gm))],
  names: 'added',
}

const installedPackages: Observation = { observe: listInstalledPackages }
const stoppedGuests: Observation = { observe: listRunningGuests, names: 'removed' }
const startedGuests: Observation = { observe: listRunningGuests, names: 'added' }
const guestPlace: Observation = { observe: ofGuest(({ node, name }) => [node, name]), names: 'added' }
const retention: Observation = {
  observe: (root) => match(read(pve(root, 'jobs.cfg')), /^\tprune-backups (.*)/gm),
}

const backupJobs: Observation = { observe: (root) => match(read(pve(root, 'jobs.cfg')), /^vzdump: (.*)/gm) }

const listBackups = (root: string): string[] => onEachHost(root, (folder) => list(folder, 'run/backups'))

/** The file name of each protected backup of the guest, which is also the end of its volume ID. */
function listFinalBackups(root: string, guest: string): string[] {
  const files = listHosts(root).flatMap((host) => list(root, host, 'run/protected'))
  return files.filter((file) => file.includes(`-${vmids[guest]}-`)).map((file) => file.slice(file.indexOf('vzdump')))
}

export const observations: Readonly<Record<string, Observation>> = {
  'resume-run': { observe: (root) => onEachHost(root, listUnfinishedSteps) },

  'apt-sources': {
    observe: (root, host) =>
      match(readFiles(root, host, 'etc/apt/sources.list.d').join('\n'), /^[^#\n]*pve-(no-subscription)/gm),
    names: 'added',
  },
  packages: { ...installedPackages, names: 'added' },
  'resume-packages': installedPackages,
  'early-packages': installedPackages,
  'retry-packages': installedPackages,
  programs: { observe: (root, host) => list(root, host, 'usr/local/bin'), names: 'added' },

  docker: { observe: (root, host) => match(read(root, host, 'run/sim/units/docker.service'), /=(active)$/gm) },
  'pull-images': pulledImages,
  'retry-pulls': pulledImages,
  'measure-data': { observe: () => [], isQuery: true },
  'record-removed-app': {
    observe: (root) => onEachHost(root, (folder) => list(folder, 'var/lib/quorate/removed-apps')),
  },

  'held-back-units': heldBackUnits,
  'hold-back-units': heldBackUnits,
  'enable-units': { observe: (root, host) => listEnabledUnits(join(root, host)), names: 'added' },
  'enable-deployed-units': { observe: (root) => onEachHost(root, listEnabledUnits) },
  'wait-for-addresses': { observe: (root, host) => listEnabledUnits(join(root, host)) },
  tasks: { observe: (root) => onEachHost(root, (folder) => list(folder, 'var/cache/tasks')) },

  'host-keys': {
    observe: (root, host) => match(list(root, host, 'var/lib/quorate/keys').join('\n'), /^(.*)\.pem$/gm),
    names: 'added',
  },
  'quorum-device': {
    observe: (root) => onEachHost(root, (folder) => list(folder, 'etc/corosync/qdevice/net/nssdb')),
  },
  'cluster-membership': {
    observe: (root) => listHosts(root).filter((host) => existsSync(join(root, host, 'etc/pve/corosync.conf'))),
    names: 'added',
  },
  'delete-secrets': { observe: (root, host) => list(root, host, 'var/lib/quorate/generations') },
  'record-ssh-keys': {
    observe: (root) => onEachHost(root, (folder) => [read(folder, 'var/lib/quorate/ssh-keys.json')]),
  },
  'ssh-keys': { observe: (root) => onEachHost(root, (folder) => [read(folder, 'root/.ssh/authorized_keys')]) },
  'realm-sync': { observe: (root) => match(read(pve(root, 'user.cfg')), /^user:([^:]+)/gm) },

  'pause-pruning': {
    observe: (root, subject) => [...retention.observe(root, subject), read(pve(root, 'quorate/former-backup-jobs'))],
  },
  'resume-pruning': retention,
  'undo-pause': retention,
  'keep-backups': backupJobs,
  'undo-keep-backups': backupJobs,
  'end-kept-backups': backupJobs,

  'allow-subuids': subordinateIds('etc/subuid'),
  'allow-subgids': subordinateIds('etc/subgid'),
  'vendor-files': {
    observe: (root) => listHosts(root).filter((host) => list(root, host, 'var/lib/vz/snippets').length > 0),
    names: 'added',
  },
  'create-guest': { observe: ofGuest(({ node, isRunning }) => (isRunning ? [node] : [])), names: 'added' },
  'stop-new-guest': { observe: listRunningGuests },
  'inspect-guest': { observe: ofGuest(({ config }) => [config]), isQuery: true },
  'back-up-guest': { observe: listBackups },
  'attach-disk': { observe: ofGuest(({ config }) => match(config, /^(?:mp|scsi)\d+: ([^,]+)/gm)), names: 'added' },

  'relocate-guest': guestPlace,
  'migrate-guest': guestPlace,
  'restore-cloud-init': { observe: ofGuest(({ config }) => match(config, /(\S+-cloudinit)/g)) },
  'grow-file-system': clusterRecords('resizes'),
  'record-relocation': clusterRecords('relocations'),
  'finish-relocations': clusterRecords('relocations'),

  'stop-dependants': stoppedGuests,
  'start-dependants': startedGuests,
  'stop-dependants-for-rollback': stoppedGuests,
  'start-dependants-for-rollback': startedGuests,
  'resume-dependants': startedGuests,
  'start-left-dependants': startedGuests,

  'record-guests': clusterRecords('guests'),
  'release-guests': clusterRecords('guests'),
  'record-volumes': clusterRecords('volumes'),
  'finish-recovery': clusterRecords('recovery'),
  'record-state': {
    observe: (root) => [
      ...onEachHost(root, (folder) =>
        ['manifest.json', 'deployed', 'files'].map((file) => read(folder, 'var/lib/quorate', file)),
      ),
      ...readFiles(pve(root, 'quorate/files')),
      ...readFiles(pve(root, 'quorate/volumes')),
    ],
  },

  'record-doomed-guest': clusterRecords('destroyed'),
  'record-return': clusterRecords('destroyed'),
  'call-off-destruction': { observe: listRunningGuests },
  'destroy-guest': {
    observe: (root, guest) =>
      ofGuest(({ name }) => [name])(root, guest).length > 0 ? [] : ['destroyed', ...listFinalBackups(root, guest)],
    names: 'added',
  },
  'protect-backups': { observe: (root) => onEachHost(root, (folder) => list(folder, 'run/protected')) },
  'restore-guest': {
    // Its earlier backups may be protected too.
    observe: (root, guest) => ofGuest(() => listFinalBackups(root, guest).toSorted().slice(-1))(root, guest),
    names: 'added',
  },
}
