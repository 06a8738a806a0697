/** A node's guests leave it for its turn, and come back. Each of these may be done twice. */
import { apiRows, bandwidthLimit, liveGuests, spareMemory, textOf, type LiveGuest, type Row } from '../cluster/api.ts'
import { printed } from '../host/commands.ts'
import { untilClear } from '../host/until.ts'
import { demand, stopped } from './gate.ts'
import { describeFailedTasks, waitForStatus } from './guest-status.ts'
import type { OpenTurn } from './note.ts'
import type { UpkeepRequest } from './request.ts'
import { isProxmoxNode } from './survey.ts'

const moveSeconds = 3600

/** Those that run on the node, once no backup or migration is at work on any. */
export async function guestsOn(request: UpkeepRequest, node: string): Promise<Pick<OpenTurn, 'guests' | 'managed'>> {
  const isBusy = ({ lock, ha }: LiveGuest) =>
    !['', 'suspended'].includes(lock) || !['', 'started', 'stopped', 'disabled'].includes(ha)
  await untilNone(
    request,
    node,
    `guests of ${node} are locked, moving or in error`,
    600,
    (guest) => guest.node === node && isBusy(guest),
  )
  await waitForStatus(request, node)
  const here = (await liveGuests(request.commands, node)).filter((guest) => guest.node === node && guest.isRunning)
  const ids = (isManaged: boolean) => here.filter(({ ha }) => (ha !== '') === isManaged).map(({ vmid }) => vmid)
  const [{ bwlimit = '' } = {}] = await apiRows(request.commands, node, '/cluster/options')
  if (ids(true).length > 0 && !/default|migration/.test(JSON.stringify(bwlimit))) {
    const next =
      'deploy  datacenter: { bandwidth: 50 }  in services/proxmox.yaml, with the MB/s that the line can spare, and run again'
    throw stopped(
      'quorum-at-risk',
      `HA would move the guests of ${node} at full speed, which can cost the quorum`,
      next,
    )
  }
  await waitForReplication(request, node, ids(true))
  return { managed: ids(true), guests: ids(false) }
}

/** HA moves a guest whatever the state of its replicas. Without a good one the migration copies all disks, or fails. */
async function waitForReplication(request: UpkeepRequest, node: string, managed: readonly number[]): Promise<void> {
  if (managed.length === 0) return
  await demand(request, `the HA guests of ${node} cannot be moved`, 600, async () => {
    const jobs = await apiRows(request.commands, node, `/nodes/${node}/replication`)
    const bad = jobs.filter((job) => managed.includes(Number(job['guest'])) && isActiveJob(job) && !hasReplica(job))
    const ids = bad.map((job) => textOf(job['id'])).join(', ')
    return bad.length === 0 ? null : `replication has failed or never run; see ${ids} in "pvesr status" on ${node}`
  })
}

function isActiveJob(job: Row): boolean {
  return Number(job['disable']) !== 1 && job['remove_job'] === undefined
}

function hasReplica(job: Row): boolean {
  return Number(job['last_sync']) > 0 && Number(job['fail_count']) === 0
}

/** Before the packages: a node whose VPN or corosync does not come back is reset, if HA has a guest on it. */
export async function enterMaintenance(request: UpkeepRequest, node: string, { managed }: OpenTurn): Promise<void> {
  if (managed.length === 0) return
  request.tell(node, `HA moves ${managed.join(', ')} away`)
  await run(request, node, 'ha-manager', 'crm-command', 'node-maintenance', 'enable', node)
  const what = `HA has not moved all guests off ${node} ("ha-manager set ID --state stopped" for one that may run nowhere else)`
  await untilNone(
    request,
    node,
    what,
    moveSeconds,
    (guest) => managed.includes(guest.vmid) && isWanted(guest) && (guest.node === node || !isSettled(guest)),
  )
}

/** Before a restart. A guest goes to a node that has its copy and the memory; the others are shut down in their order, and none by force. */
export async function clearNode(request: UpkeepRequest, node: string, { guests }: OpenTurn): Promise<void> {
  const isLeft = (guest: LiveGuest) => guest.node === node && guest.isRunning && guests.includes(guest.vmid)
  const staying: number[] = []
  await waitForStatus(request, node)
  for (const guest of (await liveGuests(request.commands, node)).filter(isLeft)) {
    const to = await refugeOf(request, guest)
    if (to === null) staying.push(guest.vmid)
    else await migrate(request, guest, to)
  }
  if (staying.length > 0) {
    request.tell(node, `shuts down ${staying.join(', ')}`)
    await run(
      request,
      node,
      'pvesh',
      'create',
      `/nodes/${node}/stopall`,
      '--force-stop',
      '0',
      '--vms',
      staying.join(','),
    )
  }
  await untilNone(request, node, `guests still run on ${node}`, 60, isLeft)
}

/** At boot Proxmox VE starts only those with "onboot". */
export async function bringBack(request: UpkeepRequest, node: string, { guests, managed }: OpenTurn): Promise<void> {
  const { commands } = request
  const own = (await liveGuests(commands, node)).filter(({ vmid }) => guests.includes(vmid))
  const off = own.filter((guest) => guest.node === node && !guest.isRunning).map(({ vmid }) => vmid)
  if (off.length > 0)
    await run(request, node, 'pvesh', 'create', `/nodes/${node}/startall`, '--force', '1', '--vms', off.join(','))
  for (const guest of own) if (guest.node !== node && isUsable(request, guest.node)) await migrate(request, guest, node)
  if (managed.length > 0) {
    await run(request, node, 'ha-manager', 'crm-command', 'node-maintenance', 'disable', node)
    // It is only queued, and the managers go round every ten seconds.
    await request.clock.sleep(30_000)
  }
  const isOut = (guest: LiveGuest) =>
    [...guests, ...managed].includes(guest.vmid) && isWanted(guest) && !isSettled(guest)
  await untilNone(request, node, `guests of ${node} do not run again`, managed.length > 0 ? moveSeconds : 300, isOut)
  // A copy that failed while the node was away is tried again within half an hour.
  await demand(request, 'replication has not caught up', 2400, async () => {
    for (const source of Object.keys(request.lab.hosts).filter((host) => isUsable(request, host))) {
      const jobs = await apiRows(commands, source, `/nodes/${source}/replication`)
      const job = jobs.find(
        (each) => each['target'] === node && Number(each['fail_count']) > 0 && Number(each['disable']) !== 1,
      )
      if (job !== undefined) return `see job ${textOf(job['id'])} in "pvesr status" on ${source}`
    }
    return null
  })
}

async function refugeOf(request: UpkeepRequest, { node, vmid, memoryBytes }: LiveGuest): Promise<string | null> {
  for (const job of await apiRows(request.commands, node, `/nodes/${node}/replication`)) {
    const to = textOf(job['target'])
    const isGood = isActiveJob(job) && hasReplica(job)
    if (
      Number(job['guest']) === vmid &&
      isGood &&
      isUsable(request, to) &&
      memoryBytes <= (await spareMemory(request.commands, to))
    )
      return to
  }
  return null
}

async function migrate(request: UpkeepRequest, { type, vmid, node }: LiveGuest, to: string): Promise<void> {
  request.tell(node, `moves ${vmid} to ${to}`)
  const [tool = '', ...how] = type === 'lxc' ? ['pct', '--restart'] : ['qm', '--online', '--with-local-disks']
  await run(request, node, tool, 'migrate', String(vmid), to, ...how, ...(await bandwidthLimit(request.commands, node)))
}

function isUsable(request: UpkeepRequest, node: string): boolean {
  return isProxmoxNode(request, node) && !request.without.includes(node)
}

function isWanted({ ha }: LiveGuest): boolean {
  return ha !== 'stopped' && ha !== 'disabled'
}

function isSettled({ isRunning, ha }: LiveGuest): boolean {
  return isRunning && (ha === '' || ha === 'started')
}

/** Decides by the state of the guests, because stopall, startall and ha-manager exit 0 if a guest's task fails. */
async function untilNone(
  request: UpkeepRequest,
  node: string,
  what: string,
  seconds: number,
  isInTheWay: (guest: LiveGuest) => boolean,
) {
  let found: readonly LiveGuest[] = []
  const why = await untilClear(request.clock, seconds, async () => {
    found = (await liveGuests(request.commands, node)).filter(isInTheWay)
    return found.map(({ vmid }) => vmid).join(', ') || null
  })
  if (why !== null)
    throw stopped(
      'guests-still-running',
      [`${what}: ${why}`, ...(await describeFailedTasks(request, found))].join('; '),
    )
}

async function run({ commands }: UpkeepRequest, node: string, ...words: readonly string[]): Promise<void> {
  printed(node, words.join(' '), await commands.run(node, words))
}
