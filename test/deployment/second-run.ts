/** Exit 0 means done: after it, the same deployment has nothing to write. The bench checks this for every test that deploys. */
import { deploy } from '../../scripts/lib/deployment/deploy.ts'
import type { DeployRequest } from '../../scripts/lib/deployment/request.ts'
import { isEveryCase } from '../tools/cases.ts'

class WouldWrite extends Error {}

/** Runs that leave hosts out on purpose: --only and --without. */
function isPartial({ only, without }: DeployRequest): boolean {
  return only.length > 0 || without.length > 0
}

/** The check costs one more inspection of all hosts. For labs without the service "proxmox" only `npm run test:long` pays that. */
export function isChecked(request: DeployRequest): boolean {
  const hasProxmox = Object.values(request.target.hosts).some(({ services }) => Object.hasOwn(services, 'proxmox'))
  return request.apply && !isPartial(request) && (isEveryCase || hasProxmox)
}

/** Throws if the deployment would take the lease, or fails. It writes nothing, and reports no events. */
export async function assertNothingToDo(request: DeployRequest): Promise<void> {
  // These options are errors once they have been used.
  const again = { ...request, reviewed: null, override: [], acceptKey: [], report: () => {} }
  try {
    const { exit, failure } = await deploy({ ...again, begins: () => Promise.reject(new WouldWrite()) })
    if (exit !== 0) throw new Error(`after exit 0, a second run ends with ${exit}: ${JSON.stringify(failure)}`)
  } catch (error) {
    if (!(error instanceof WouldWrite)) throw error
    const { hosts } = await deploy({ ...again, apply: false })
    throw new Error(`after exit 0, a second run has something to do: ${JSON.stringify(hosts)}`, { cause: error })
  }
}
