/** Lets a deployment continue although another guest has the VMID of one of the lab's, and leaves that guest alone. */
import { isConfigOfGuest } from '../../../renderers/shared/guests/config-path.ts'
import { parseSharedEntries } from '../bundle/entries/format.ts'
import { selectEntryFormat } from '../bundle/entries/pve-formats.ts'
import { filesThatNameGuests, removeGuestsFromEntries } from '../bundle/guests/withhold-guests.ts'
import type { HostConfigBundle, LabRendering } from '../bundle/rendering.ts'
import type { PartHold } from '../engine/held-parts.ts'
import { forgetReason, leaveOutHosts, omitHosts } from '../engine/left-out.ts'
import { reportWarningsOnce, type DeploymentRun } from '../engine/run.ts'
import { refused } from '../failure.ts'
import { isSelectedByOnly } from '../hosts/host-selection.ts'
import { filesOfBundle, findBundleFile } from '../hosts/state/bundle-lookup.ts'
import type { LabFacts } from '../hosts/state/facts.ts'
import { collectGuestRenames } from '../hosts/state/guest-edits.ts'
import type { LabInspection } from '../hosts/state/survey.ts'
import { hideOtherGuests, listUnusableHosts } from '../proxmox/guests/hide-other-guests.ts'
import {
  describeReplacedGuest,
  findReplacedDepartingGuests,
  findReplacedGuests,
  type ReplacedGuest,
} from '../proxmox/guests/identity.ts'

/** Notes the replaced guests in the run's progress, and returns the inspection without them. */
export function skipReplacedGuests(run: DeploymentRun, inspection: LabInspection, isFirst: boolean): LabInspection {
  const { target, progress } = run
  const inLab = findReplacedGuests(inspection.facts, target)
  const departing = findReplacedDepartingGuests(inspection.facts, target)
  if (isFirst) {
    delete progress.replacedGuests
    forgetReason(progress, 'replaced')
  } else refuseNewReplacement(run, inLab)
  if (inLab.length + departing.length === 0) return inspection

  const skipped = isFirst ? listUnusableHosts(inspection.facts, inLab) : []
  leaveOutHosts(progress, skipped, { kind: 'replaced' })
  progress.replacedGuests = { inLab, departing }
  const warnings = inLab.map(describeReplacedGuest).map(({ what, next }) => `${what}, which is left alone; ${next}`)
  reportWarningsOnce(run, warnings)

  const rest = omitHosts(inspection, skipped)
  return { ...rest, facts: hideOtherGuests(rest.facts, [...inLab, ...departing]) }
}

/** The run has chosen its hosts before it took the lease. */
function refuseNewReplacement({ progress }: DeploymentRun, replaced: readonly ReplacedGuest[]): void {
  const known = progress.replacedGuests?.inLab.map(({ name }) => name) ?? []
  const guest = replaced.find(({ name }) => !known.includes(name))
  if (guest === undefined) return
  throw refused('guest-state-changed', guest.name, { what: describeReplacedGuest(guest).what, next: 'deploy again' })
}

/** Throws a FailureError if the run would configure, migrate, rename or create a replaced guest. */
export function refuseChangesToReplacedGuests(run: DeploymentRun, facts: LabFacts): void {
  const { target, progress, createEmpty = [] } = run
  const replaced = progress.replacedGuests?.inLab ?? []
  if (replaced.length === 0) return

  const manifests = [...facts.values()].flatMap(({ manifest }) => manifest ?? [])
  const newNames = [...collectGuestRenames(facts).values()]
  const isChanged = ({ name, vmid }: ReplacedGuest) => {
    const listConfigs = (bundles: readonly HostConfigBundle[]) =>
      bundles.flatMap(filesOfBundle).filter(({ path }) => isConfigOfGuest(path, vmid))
    const [wanted] = listConfigs(Object.values(target.hosts))
    const differs = listConfigs(manifests).some(
      ({ path, renderHash }) => path !== wanted?.path || renderHash !== wanted.renderHash,
    )
    const isSelected = [name, target.guests?.[name]?.node ?? ''].some((host) => isSelectedByOnly(run, host))
    return isSelected && (differs || newNames.includes(name) || createEmpty.includes(name))
  }

  const guest = replaced.find(isChanged)
  if (guest === undefined) return
  const { what, next } = describeReplacedGuest(guest)
  throw refused('guest-conflict', guest.name, {
    what: `${guest.name} cannot be changed: ${what}`,
    next: `undo the change, or ${next}`,
  })
}

/**
 * Holds the pools, permissions, jobs and HA resources that a replaced guest has lost, because the other guest would get
 * them. Those that still name the VMID stay as they are.
 */
export function listHoldsOfReplacedGuests({ target, progress }: DeploymentRun, facts: LabFacts): readonly PartHold[] {
  return (progress.replacedGuests?.inLab ?? []).map(({ vmid }) => {
    const paths = filesThatNameGuests.filter((path) => !isNamedOnNodes(target, facts, path, vmid))
    return { kind: 'replaced', vmids: [vmid], paths }
  })
}

function isNamedOnNodes(target: LabRendering, facts: LabFacts, path: string, vmid: number): boolean {
  return [...facts.values()].some(({ host, texts }) => {
    const { own, entries = {} } = findBundleFile(target.hosts[host], path) ?? {}
    if (own === undefined) return false

    const live = [...parseSharedEntries(selectEntryFormat(own), texts[path] ?? '')]
    const ours = live.filter(([name]) => Object.hasOwn(entries, name))
    return removeGuestsFromEntries(path, ours, [vmid]).join() !== ours.join()
  })
}
