/** Makes dnsmasq start correctly when its interface appears later than dnsmasq itself. */
import type { ManagedFile, LabPath, Probe } from '../renderer.ts'
import { systemdDaemonReloadAction, renderSystemdDropIn } from '../shared/units/unit-drop-in.ts'
import { defineProbe } from '../shared/model/defaults.ts'
import type { DnsmasqSettings } from './settings.ts'

/**
 * With bind-interfaces, dnsmasq exits if its interface is missing, and never listens on an address that appears later. bind-dynamic follows the
 * interface (dnsmasq(8)), but dnsmasq refuses to start with both.
 */
export function dnsmasqInterfaceBindMode({ options = [] }: DnsmasqSettings): 'bind-dynamic' | 'bind-interfaces' {
  return options.includes('bind-interfaces') ? 'bind-interfaces' : 'bind-dynamic'
}

/**
 * Returns a drop-in that restarts dnsmasq until its interface exists. The retries are needed with bind-interfaces,
 * which an imported file in as-found/ may also set. Waiting for the device would deadlock, because wg-quick@.service
 * waits for dnsmasq (nss-lookup.target).
 */
export function dnsmasqStartRetryDropIn(
  unit: string,
  settings: DnsmasqSettings,
  from: readonly LabPath[],
): readonly ManagedFile[] {
  if (
    settings.lateInterface === undefined ||
    (settings.own === true && dnsmasqInterfaceBindMode(settings) !== 'bind-interfaces')
  )
    return []
  const dropIn = { unit, after: ['networking.service'], interfaces: [], startPost: null, stopPost: null }
  return [renderSystemdDropIn(dropIn, from, { acts: [systemdDaemonReloadAction], interrupts: [], maxSeconds: 0 })]
}

/**
 * Checks that no file in /etc/dnsmasq.d sets bind-interfaces, because "dnsmasq --test" (2.90) does not detect the
 * conflict with bind-dynamic.
 */
export function dnsmasqBindModeConflictChecks(settings: DnsmasqSettings): readonly Probe[] {
  if (settings.byHand === true || dnsmasqInterfaceBindMode(settings) === 'bind-interfaces') return []
  const ignored = ['*.dpkg-dist', '*.dpkg-old', '*.dpkg-new', '*~', '.*', '#*#'].map((name) => `--exclude=${name}`)
  return [
    defineProbe({
      title:
        'no file in /etc/dnsmasq.d sets bind-interfaces (remove the line there, or add it to "options" in services/dnsmasq.yaml)',
      run: ['grep', '-RsE', ...ignored, '^[[:space:]]*bind-interfaces([[:space:]]|$)', '/etc/dnsmasq.d'],
      exit: [1, 2],
    }),
  ]
}
