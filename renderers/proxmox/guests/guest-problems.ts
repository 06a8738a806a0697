import { errorFinding, keyErrorFinding, serviceLabPath, type Finding, type Lab } from '../../renderer.ts'
import { formatDidYouMeanHelp } from '../../shared/did-you-mean.ts'
import type { PveGuestOptionsDefinition } from '../definition-types.ts'
import type { ProxmoxService } from '../schema.ts'
import { inflect } from '../../shared/words.ts'
import { selectGuestsByNameOrTag } from './select-guests.ts'

const vmOnlyOptions = ['display', 'monitors', 'audio', 'usb', 'sharing'] as const
const spiceOnlyOptions = ['monitors', 'usb', 'sharing'] as const

export function validatePveGuestOptions(lab: Lab, { guests = {} }: ProxmoxService): readonly Finding[] {
  const selectorByGuest = new Map<string, string>()
  return Object.entries(guests).flatMap(([selector, options]) => {
    const at = serviceLabPath('proxmox', 'guests', selector)
    const selected = selectGuestsByNameOrTag(lab, [selector])
    if (selected.length === 0) {
      const known = Object.values(lab.hosts).flatMap((host) => (host.guest === null ? [] : [host.name, ...host.tags]))
      const message = `there is no guest or guest tag "${selector}"`
      return [keyErrorFinding('unknown-guest', at, message, formatDidYouMeanHelp(selector, known, 'guest'))]
    }
    const duplicates = selected.flatMap(({ name }) => {
      const other = selectorByGuest.get(name)
      selectorByGuest.set(name, selector)
      if (other === undefined) return []
      const message = `"${other}" already sets the options of ${name}`
      return [keyErrorFinding('guest-set-twice', at, message, 'set them in only one of the two entries')]
    })
    const containers = selected.filter(({ guest }) => guest.type === 'lxc').map(({ name }) => name)
    return [...duplicates, ...displayProblems(selector, options, containers)]
  })
}

function displayProblems(
  selector: string,
  options: PveGuestOptionsDefinition,
  containers: readonly string[],
): readonly Finding[] {
  const firstSetOption = (keys: readonly (keyof PveGuestOptionsDefinition)[]) =>
    keys.find((key) => options[key] !== undefined)
  const optionPath = (key: string) => serviceLabPath('proxmox', 'guests', selector, key)
  const screen = firstSetOption(vmOnlyOptions)
  if (containers.length > 0 && screen !== undefined) {
    const message = `${containers.join(', ')} ${inflect(containers, 'is a container', 'are containers')}, and "${screen}" applies only to VMs`
    return [errorFinding('container-without-screen', optionPath(screen), message, 'select only VMs')]
  }
  const spice = firstSetOption(spiceOnlyOptions)
  if (options.display === 'spice' || spice === undefined) return []
  return [errorFinding('only-with-spice', optionPath(spice), `"${spice}" requires SPICE`, 'add  display: spice')]
}
