/** The packages that one host lacks for its services: installed there, or the command for a person and why. */
import type { Bundle, Rendering } from '../../bundle/rendering.ts'
import { lackedPackages } from '../state/needs.ts'
import { notBrought, notInstalled, refused } from './not-installed.ts'
import { objectionTo } from './objection.ts'
import { simulationIn } from './simulation.ts'
import { carryOutWork, type Ended, followWork, type Installer } from './work.ts'
import { queryFileStatus } from '../host/client/inspection.ts'
import type { AptJob } from '../host/client/packages.ts'

export interface Installed {
  readonly host: string
  /** What is there now and was not before, dependencies included. */
  readonly packages: readonly string[]
  /** Units that came with them, and that are off until a step of the rollout brings their files. */
  readonly heldBack: readonly string[]
}

/** How often apt may change its mind between saying what it would do and doing it. */
const tries = 3
/** How an installation ends that would be another one than was agreed to. */
const otherPlan = 7

/**
 * Asks a host of `target` what it lacks, and installs that. To be called at any time of a run that holds the lease, also for a host that was not there when the
 * run began. Null where nothing was to be done, or where the lab leaves packages to a person. Throws a FailureError where they cannot be installed; what was
 * begun is finished by the next call.
 */
export async function installLacked(tools: Installer, target: Rendering, host: string): Promise<Installed | null> {
  const bundle = target.hosts[host]
  if (bundle === undefined) return null
  let found = await askFor(tools, target, bundle)
  if (found.isHalfDone) {
    await followWork(tools, host)
    found = await askFor(tools, target, bundle)
  }
  if (!found.isHalfDone && found.lacked.length === 0) return null
  const installed = await install(tools, bundle, found.lacked)
  const { lacked } = await askFor(tools, target, bundle)
  if (lacked.length > 0) throw notBrought(host, lacked)
  return installed
}

async function askFor({ session }: Installer, target: Rendering, { host, parts }: Bundle) {
  const paths = new Set(parts.flatMap(({ needs }) => Object.values(needs.packages)))
  const status = await queryFileStatus(session, host, { needs: [...paths] })
  const missing = status.missing.map(({ path }) => path)
  return {
    lacked: lackedPackages({ host, missing }, target),
    isHalfDone: status['half-installed'] !== undefined,
  }
}

async function install(tools: Installer, bundle: Bundle, wanted: readonly string[]): Promise<Installed> {
  const { host } = bundle
  for (let left = tries; ; left -= 1) {
    const planned = await carryOutWork(tools, host, { action: 'plan', packages: wanted })
    if (planned.exit !== 0) throw notInstalled(host, wanted, planned.log)
    const would = simulationIn(planned.plan)
    const objection = wanted.length === 0 ? null : objectionTo(would, wanted, planned, replacedBy(bundle, wanted))
    if (objection !== null) throw refused(host, wanted, objection)
    const ended: Ended = await carryOutWork(tools, host, { action: 'install', packages: wanted, ...placesOf(bundle) })
    if (ended.exit === 0) return { host, packages: would.installed, heldBack: ended.heldBack }
    if (ended.exit !== otherPlan || left <= 1) throw notInstalled(host, wanted, ended.log)
  }
}

/** What goes when these packages come. */
function replacedBy({ parts }: Bundle, wanted: readonly string[]): readonly string[] {
  const isWanted = ({ needs }: Bundle['parts'][number]) =>
    Object.keys(needs.packages).some((name) => wanted.includes(name))
  return parts.filter(isWanted).flatMap(({ needs }) => needs.replaces ?? [])
}

/** What the lab has a say in, and a package may bring as well: units that are told something, and files. Of a template's instance no package knows. */
function placesOf({ parts }: Bundle): Pick<AptJob, 'startAtOnce' | 'units' | 'paths'> {
  const acts = parts
    // It does at once what the other one did.
    .filter(({ needs }) => needs.replaces === undefined)
    .flatMap((part) => [part.onRemove, ...part.files.map(({ onChange }) => onChange)].flatMap((effect) => effect.acts))
  const units = acts.flatMap((act) => ('unit' in act && !act.unit.includes('@') ? [act.unit] : []))
  const files = parts.flatMap((part) => part.files).filter(({ store, own }) => store === 'disk' && own === undefined)
  const starting = parts.flatMap(({ needs }) => (needs.replaces === undefined ? [] : Object.keys(needs.packages)))
  return { startAtOnce: starting, units: [...new Set(units)], paths: [...new Set(files.map(({ path }) => path))] }
}
