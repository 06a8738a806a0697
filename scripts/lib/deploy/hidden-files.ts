/** Warns if a container's new mount covers a folder that has files. Proxmox VE does not copy them to the new disk. */
import { bindMountKind } from '../../../renderers/shared/guests/devices.ts'
import { mountKind } from '../../../renderers/shared/guests/disks.ts'
import { formatGuestKey } from '../../../renderers/shared/guests/keys.ts'
import { reportWarningsOnce, type DeploymentRun } from '../engine/run.ts'
import type { RolloutState } from '../engine/step/rollout-state.ts'
import { nullForFailure } from '../failure.ts'
import { runInGuest } from '../proxmox/guests.ts'
import { listGuestHardwareStates, type GuestHardwareState } from '../proxmox/guests/hardware-state.ts'
import { findGuestSettingsChanges, isInAnyFolder } from '../rollout/ordering/guest-settings.ts'
import { encodeHostPathArgument } from '../hosts/host-path.ts'

/** The mounts inside the folder stay visible. */
const firstFileScript =
  '[ ! -d "$1" ] || find "$1/" -mindepth 1 -type d -exec mountpoint -q {} ";" -prune -o ! -type d -print | head -n 1'

export async function warnAboutHiddenFiles(run: DeploymentRun, state: RolloutState): Promise<void> {
  const { before, target, facts, rollout } = state
  const changes = findGuestSettingsChanges(before, target, rollout.waves.flat()).filter(
    ({ mounted }) => mounted.length > 0,
  )
  if (changes.length === 0) return

  const guests = listGuestHardwareStates(facts, target)
  for (const { guest: name, mounted } of changes) {
    const guest = guests.find((each) => each.name === name)
    if (guest === undefined || guest.isUnfinished) continue

    for (const folder of mounted) {
      const isMounted = [mountKind, bindMountKind].some((kind) => guest.actual.has(formatGuestKey(kind, folder)))
      if (!isMounted) await checkFolder(run, state, guest, folder)
    }
  }
}

async function checkFolder(
  run: DeploymentRun,
  { facts }: RolloutState,
  { name, node, vmid }: GuestHardwareState,
  folder: string,
): Promise<void> {
  const command = ['sh', '-c', firstFileScript, 'sh', folder]
  const result = facts.has(node)
    ? await runInGuest(run.commands, { node, vmid, type: 'lxc' }, command).catch(nullForFailure)
    : null
  const example = result?.exit === 0 ? result.stdout.trim() : null
  if (example === '') return

  const what =
    example === null
      ? 'hides any files in that folder, which could not be listed'
      : `hides the files in that folder, such as ${JSON.stringify(example)}`
  const managed = (facts.get(name)?.managed ?? []).filter(({ path }) => isInAnyFolder(path, [folder]))
  const rewrite =
    managed.length === 0
      ? ''
      : `; if the lab's own files are then missing, deploy with --override ${managed.map(({ path }) => encodeHostPathArgument(`${name}:${path}`)).join(' ')}`
  reportWarningsOnce(run, [
    `the new mount at ${folder} in ${name} ${what}; they stay on the old disk, so copy them elsewhere before the deployment and back afterwards (cp -a)${rewrite}`,
  ])
}
