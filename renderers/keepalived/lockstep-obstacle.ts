import type { PerHost } from '../renderer.ts'
import type { RouterChange } from './router-changes.ts'
import type { VrrpInstance, KeepalivedSettings } from './settings.ts'

/** Returns why a router's hosts cannot change in lockstep, with manual instructions, or null if they can. */
export function findLockstepObstacle(
  { host, previous, next }: RouterChange,
  before: PerHost<KeepalivedSettings>,
  after: PerHost<KeepalivedSettings>,
): { readonly why: string; readonly manual: string } | null {
  const [hostsBefore, hostsAfter] = [routerHosts(before, next.router), routerHosts(after, next.router)]
  const leavingHost = hostsBefore.find((entry) => !hostsAfter.includes(entry))
  if (leavingHost !== undefined) {
    return {
      why: `${leavingHost} leaves the router in the same change`,
      manual: `In two commits, each with its quorate deploy: first this change with ${leavingHost} still among the router's priorities, then remove ${leavingHost}.`,
    }
  }
  const absentHost = Object.keys(next.priorities).find((entry) => !hostsAfter.includes(entry))
  if (absentHost !== undefined) {
    return {
      why: `${absentHost} has a part in it and is not there: it would come back with what is old`,
      manual: `Bring ${absentHost} back first, or remove it from the router's priorities. Then run quorate deploy.`,
    }
  }
  if (previous !== null && changesSourceWithoutOverlap(previous, next)) {
    const { network } = next
    return {
      why: `the address of ${host} that the others speak to has to be there first, and the old one still`,
      manual: `In three commits, each with its quorate deploy: let ${host} have both addresses in "${network}", ${network}: [${previous.source}, ${next.source}]; then the other way round, [${next.source}, ${previous.source}]; then the new one alone.`,
    }
  }
  const interval = Math.min(previous?.interval ?? next.interval, next.interval)
  if (interval >= 1) return null
  return {
    why: `with adverts every ${interval} s there is too little time before a second master comes up`,
    manual: manualChangeInstructions(next),
  }
}

/** Whether the host's source address changes without the host having both addresses before and after the change. */
function changesSourceWithoutOverlap(previous: VrrpInstance, next: VrrpInstance): boolean {
  if (previous.network !== next.network || previous.source === next.source) return false
  const has = ({ own, source }: VrrpInstance, ip: string) => (own ?? [source]).includes(ip)
  return !has(previous, next.source) || !has(next, previous.source)
}

function routerHosts(byHost: PerHost<KeepalivedSettings>, router: string): readonly string[] {
  const runsRouter = ({ instances }: KeepalivedSettings) => instances.some((instance) => instance.router === router)
  return Object.entries(byHost).flatMap(([host, entry]) => (runsRouter(entry) ? [host] : []))
}

function manualChangeInstructions({ addresses, priorities }: VrrpInstance): string {
  return `Accept that ${addresses.join(', ')} is away for some seconds. Render the bundles (quorate render --out DIR) and copy keepalived.conf to all hosts of the router (${Object.keys(priorities).join(', ')}), with the password filled in. Then systemctl stop keepalived on the backups, systemctl restart keepalived on the master, systemctl start keepalived on the backups. Then run: quorate deploy --adopt.`
}
