/** The daemon's files, and what guards the lab from those who come by it. */
import { createHash } from 'node:crypto'
import { hostPlace, servicePlace, type Act, type Effect, type File, type Part, type Probe } from '../renderer.ts'
import flushed from '../shared/network/flushed.njk'
import { template } from '../shared/templates/template.ts'
import { unitActive } from '../shared/units/unit-active.ts'
import { unitGone } from '../shared/units/unit-gone.ts'
import { interfaceOf } from './naming.ts'
import type { ZerotierSettings } from './settings.ts'
import unitFile from './unit.njk'
import visitors from './visitors.njk'
import { daemonReload } from '../shared/units/unit-drop-in.ts'

export const unit = 'zerotier-one.service'
const home = '/var/lib/zerotier-one'
const rules = '/etc/quorate/visitors.nft'
const enable: Act = { unit, do: 'enable' }
/** Only who may no longer come is cut off. */
const load: Effect = {
  acts: [daemonReload, enable, { unit, do: 'start' }, { unit, do: 'reload' }],
  interrupts: [],
  maxSeconds: 0,
}

export function partOf(host: string, mine: ZerotierSettings): Part {
  const { id, accepts } = mine
  const fingerprint = createHash('sha256').update(accepts.join('\n')).digest('hex').slice(0, 16)
  return {
    id: 'zerotier',
    layer: 5,
    reach: 'host',
    files: filesOf(host, mine, fingerprint),
    onRemove: { acts: unitGone(unit), interrupts: [memberId(host)], maxSeconds: 30 },
    needs: {
      packages: { nftables: '/usr/sbin/nft' },
      directories: [],
      byHand: {
        '/usr/sbin/zerotier-one': 'on the host: curl -s https://install.zerotier.com | bash',
        ...(mine.container === null
          ? {}
          : { '/dev/net/tun': `on its node: pct set ${mine.container} --dev0 /dev/net/tun, and restart it` }),
      },
    },
    check: [{ title: `nftables accepts ${rules}`, run: ['nft', '-c', '-f', rules], exit: [0], withinSeconds: 0 }],
    probe: [
      unitActive(unit, 30),
      {
        title: `the table that is loaded lets in ${fingerprint}`,
        run: ['nft', 'list', 'table', 'inet', 'quorate_visitors'],
        exit: [0],
        stdout: `comment "lets in ${fingerprint}"`,
        quote: 'comment "lets in .*"',
        withinSeconds: 0,
      },
      isMember(id),
    ],
  }
}

function filesOf(host: string, mine: ZerotierSettings, fingerprint: string): readonly File[] {
  const { id, subnets, avoided, accepts } = mine
  const from = [servicePlace('zerotier'), hostPlace({ name: host, kind: mine.kind }, 'addresses')]
  const file = { mode: '0644', owner: 'root:root', store: 'disk', from, onChange: restarted(host, []) } as const
  // The daemon takes everything in its folder for its own user.
  const own = { ...file, owner: 'zerotier-one:zerotier-one' } as const
  const values = { interface: interfaceOf(id), fingerprint, foreign: foreignTo(subnets), accepts }
  return [
    { ...file, path: rules, text: template(visitors, values), onChange: load },
    {
      ...file,
      path: `/etc/systemd/system/${unit}.d/quorate.conf`,
      text: template(unitFile, { rules, membership: membershipOf(id) }),
    },
    {
      ...file,
      path: '/etc/systemd/system/nftables.service.d/quorate-visitors.conf',
      text: template(flushed, { rules }),
      onChange: { acts: [daemonReload], interrupts: [], maxSeconds: 0 },
    },
    { ...own, path: `${home}/local.conf`, text: [localConf(avoided)] },
    {
      ...own,
      path: `${home}/networks.d/${id}.local.conf`,
      // The daemon knows no comments here. Routes to the lab's own networks, which visitors need, would lead this host away from them.
      text: [`allowManaged=${subnets.join(',')}\nallowGlobal=0\nallowDefault=0\nallowDNS=0\n`],
    },
  ]
}

/** JSON without comments: the daemon ends itself where it finds anything else. */
function localConf({ subnets, interfaces }: ZerotierSettings['avoided']): string {
  const physical = Object.fromEntries(subnets.map((subnet) => [subnet, { blacklist: true }]))
  return `${JSON.stringify({ physical, settings: { interfacePrefixBlacklist: interfaces } }, null, 2)}\n`
}

/** What a member could only send with somebody else's address. */
function foreignTo(subnets: readonly string[]): readonly string[] {
  return (['ip', 'ip6'] as const).map((family) => {
    const own = subnets.filter((subnet) => subnet.includes(':') === (family === 'ip6')).toSorted()
    if (own.length > 0) return `${family} saddr != { ${own.join(', ')} }`
    return `meta nfproto ${family === 'ip' ? 'ipv4' : 'ipv6'}`
  })
}

/** Where the daemon keeps what it knows of a network: it is in those that have such a file. */
export function membershipOf(id: string): string {
  return `${home}/networks.d/${id}.conf`
}

/** Whether the controller lets it in is a person's decision, and no rollout waits for it. */
export function isMember(id: string): Probe {
  return {
    title: `it has joined ${id}`,
    run: ['zerotier-cli', 'listnetworks'],
    exit: [0],
    stdout: `^200 listnetworks ${id} `,
    withinSeconds: 30,
  }
}

export function memberId(host: string): string {
  return `zerotier@${host}`
}

/** `meanwhile`: what is done while the daemon is stopped. */
export function restarted(host: string, meanwhile: readonly Act[]): Effect {
  const stopped: readonly Act[] = meanwhile.length > 0 ? [{ unit, do: 'stop' }, ...meanwhile] : []
  return {
    acts: [daemonReload, ...stopped, enable, { unit, do: 'restart' }],
    interrupts: [memberId(host)],
    maxSeconds: 30,
  }
}
