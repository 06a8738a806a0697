/** How dnsmasq comes up if its interface appears after it. */
import type { File, Place, Probe } from '../renderer.ts'
import { daemonReload, unitDropIn } from '../shared/units/unit-drop-in.ts'
import type { DnsmasqSettings } from './settings.ts'

/**
 * With bind-interfaces, dnsmasq exits if its interface is missing, and never listens on an address that appears later. bind-dynamic follows the
 * interface (dnsmasq(8)), but dnsmasq refuses to start with both.
 */
export function bindingOf({ options = [] }: DnsmasqSettings): 'bind-dynamic' | 'bind-interfaces' {
  return options.includes('bind-interfaces') ? 'bind-interfaces' : 'bind-dynamic'
}

/**
 * Restarts dnsmasq until its interface exists, for a configuration with bind-interfaces; a file in as-found/ may have that, too. The unit must not wait
 * for the device, because wg-quick@.service waits for dnsmasq (nss-lookup.target).
 */
export function restartDropIn(unit: string, mine: DnsmasqSettings, from: readonly Place[]): readonly File[] {
  if (mine.lateInterface === undefined || (mine.own === true && bindingOf(mine) !== 'bind-interfaces')) return []
  const want = { unit, after: ['networking.service'], interfaces: [], startPost: null, stopPost: null }
  return [unitDropIn(want, from, { acts: [daemonReload], interrupts: [], maxSeconds: 0 })]
}

/** "dnsmasq --test" accepts bind-interfaces together with bind-dynamic (2.90). */
export function bindingChecks(mine: DnsmasqSettings): readonly Probe[] {
  if (mine.byHand === true || bindingOf(mine) === 'bind-interfaces') return []
  const ignored = ['*.dpkg-dist', '*.dpkg-old', '*.dpkg-new', '*~', '.*', '#*#'].map((name) => `--exclude=${name}`)
  return [
    {
      title:
        'no file in /etc/dnsmasq.d sets bind-interfaces (remove the line there, or add it to "options" in services/dnsmasq.yaml)',
      run: ['grep', '-RsE', ...ignored, '^[[:space:]]*bind-interfaces([[:space:]]|$)', '/etc/dnsmasq.d'],
      exit: [1, 2],
      withinSeconds: 0,
    },
  ]
}
