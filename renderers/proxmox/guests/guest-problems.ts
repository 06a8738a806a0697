import { mistake, mistakenKey, servicePlace, type Finding, type Lab } from '../../renderer.ts'
import { remedyForName } from '../../shared/nearest.ts'
import type { GuestOptions } from '../definition.ts'
import { guestsOf } from './guests-of.ts'
import type { ProxmoxService } from '../schema.ts'

const ofVms = ['display', 'monitors', 'audio', 'usb', 'sharing'] as const
const ofSpice = ['monitors', 'usb', 'sharing'] as const

export function guestProblems(lab: Lab, { guests = {} }: ProxmoxService): readonly Finding[] {
  const taken = new Map<string, string>()
  return Object.entries(guests).flatMap(([named, options]) => {
    const at = servicePlace('proxmox', 'guests', named)
    const meant = guestsOf(lab, [named])
    if (meant.length === 0) {
      const known = Object.values(lab.hosts).flatMap((host) => (host.guest === null ? [] : [host.name, ...host.tags]))
      const message = `there is no guest and no tag of guests "${named}"`
      return [mistakenKey('unknown-guest', at, message, remedyForName(named, known, 'guest'))]
    }
    const twice = meant.flatMap(({ name }) => {
      const other = taken.get(name)
      taken.set(name, named)
      if (other === undefined) return []
      const message = `"${other}" already sets ${name}`
      return [mistakenKey('guest-set-twice', at, message, 'set it in one of the two')]
    })
    const containers = meant.filter(({ guest }) => guest.type === 'lxc').map(({ name }) => name)
    return [...twice, ...displayOf(named, options, containers)]
  })
}

function displayOf(named: string, options: GuestOptions, containers: readonly string[]): readonly Finding[] {
  const given = (keys: readonly (keyof GuestOptions)[]) => keys.find((key) => options[key] !== undefined)
  const place = (key: string) => servicePlace('proxmox', 'guests', named, key)
  const screen = given(ofVms)
  if (containers.length > 0 && screen !== undefined) {
    const message = `${containers.join(', ')} ${containers.length === 1 ? 'is a container' : 'are containers'}, which have no "${screen}"`
    return [mistake('container-without-screen', place(screen), message, 'name VMs only')]
  }
  const spice = given(ofSpice)
  if (options.display === 'spice' || spice === undefined) return []
  return [mistake('only-with-spice', place(spice), `"${spice}" works with SPICE only`, 'add  display: spice')]
}
