/** Decides whether a guest can be cloned from its template. clone-guest.sh looks again right before it clones. Pure. */
import type { GuestCreationPlan } from '../../../../../renderers/renderer.ts'
import { driveKeyPattern } from '../../../../../renderers/shared/guests/disks.ts'
import { describeGuestKeyWithoutArticle } from '../../../../../renderers/shared/guests/keys.ts'
import { formatTruncatedList } from '../../../../../renderers/shared/words.ts'
import { findLargerDisks, listAttachedDisks, parseMebibytes } from '../../../bundle/guests/guest-disks.ts'
import { formatGuestLabel } from '../../guest-kinds.ts'
import type { GuestView } from '../../storage-users.ts'
import type { PveNodeStorage } from '../../storages.ts'

interface CloneProblem {
  readonly what: string
  readonly next: string
}

/** `guests` are those of the cluster, and `storages` those of the new guest's node. */
export function findCloneProblem(
  name: string,
  guest: GuestCreationPlan,
  guests: readonly GuestView[],
  storages: readonly PveNodeStorage[],
): CloneProblem | null {
  if (guest.clone === undefined) return null
  const { source, privileged, bootDisk } = guest.clone
  const file = `guests/${name}.yaml`
  const because = (reason: string, next: string) => ({
    what: `${name} cannot be cloned from VMID ${source}, because ${reason}`,
    next,
  })

  const template = guests.find(({ vmid }) => vmid === source)
  const correct = `correct "clone" in ${file}`
  const present = describeTemplates(guests)
  if (template === undefined)
    return because(`no node has a template with that VMID; ${present}`, `${correct}, or create the template`)
  if (template.tool !== guest.tool)
    return because(`one of the two is a container, and the other is a VM; ${present}`, correct)
  if (!template.isTemplate) {
    const convert = `convert it on ${template.node} under More > Convert to template, after which it cannot be started`
    return because(`it is not a template; ${present}`, `${correct}, or ${convert}`)
  }

  const isUnprivileged = template.view.get('unprivileged') === '1'
  if (privileged === true && isUnprivileged)
    return because('it is unprivileged, which a clone cannot change', `remove "privileged" from ${file}`)
  if (privileged === false && !isUnprivileged)
    return because(
      'it is privileged, which a clone cannot change',
      `write  privileged: true  under "create" in ${file}`,
    )

  const disks = listAttachedDisks(template.view)
  const slots = disks.map(({ slot }) => slot).filter((slot) => driveKeyPattern.test(slot))
  if (bootDisk !== undefined && !slots.includes(bootDisk)) {
    const next = slots.length === 0 ? correct : `write  bootDisk: ${slots[0]}  under "create" in ${file}`
    return because(`it has no disk ${bootDisk}`, next)
  }

  const used = [guest.storage, ...disks.map(({ storage }) => storage)]
  const local = used.find((storage) => !storages.some(({ id, isShared }) => id === storage && isShared))
  if (template.node !== guest.node && local !== undefined)
    return because(
      `it is on ${template.node}, and Proxmox VE clones to another node only between shared storages, which "${local}" is not`,
      `write  node: ${template.node}  in ${file}, use a template on ${guest.node}, or put both on shared storages`,
    )

  return findShrinkingDisk(name, guest, template)
}

function describeTemplates(guests: readonly GuestView[]): string {
  const templates = guests.filter(({ isTemplate }) => isTemplate)
  const labels = templates.map((each) => `${formatGuestLabel(each)} on ${each.node}`)
  return labels.length === 0 ? 'there are no templates' : `the templates are: ${formatTruncatedList(labels, 10)}`
}

/** A clone gets the disks of its template. */
function findShrinkingDisk(name: string, { settings = [] }: GuestCreationPlan, template: GuestView) {
  const view = [...template.view].map((line) => `${line.join(': ')}\n`).join('')
  const [disk] = findLargerDisks(`${settings.join('\n')}\n`, view)
  if (disk === undefined) return null

  const label = describeGuestKeyWithoutArticle(disk.key)
  return {
    what: `the ${label} of ${name} would have ${disk.wanted}iB, but that of template ${template.vmid} has ${disk.size}iB, and a disk cannot shrink`,
    next: `write  disk: ${Math.ceil(parseMebibytes(disk.size) / 1024)}GiB  or more for that disk in guests/${name}.yaml`,
  }
}
