/** firewall: who may reach what, as nftables on every host that takes part. */
import { createHash } from 'node:crypto'
import {
  hostPlace,
  quiet,
  servicePlace,
  type Effect,
  type File,
  type PacketFilter,
  type Part,
  type Place,
  type Probe,
  type Renderer,
  type Text,
} from '../renderer.ts'
import flushed from '../shared/network/flushed.njk'
import { template } from '../shared/templates/template.ts'
import { unitActive } from '../shared/units/unit-active.ts'
import { unitGone } from '../shared/units/unit-gone.ts'
import { acceptRules } from './accept-rules.ts'
import open from './firewall.njk'
import { flowSnippet } from './flow-snippet.ts'
import { problems } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import { filtering, listedFlows, settings, type FirewallSettings } from './settings.ts'
import shut from './shut.njk'
import unitFile from './unit.njk'

export const firewall: Renderer<FirewallSettings> = {
  service: 'firewall',
  version: 1,
  schema,
  problems,
  filtering,
  listedFlows,
  packetFilter,
  flowSnippet,
  settings,
  parts,
  groups: () => [],
  transition: () => ({ kind: 'rolling' }),
  rollback: () => ({ state: ['nftables'] }),
}

const unit = 'quorate-firewall.service'
const closingPart = 'firewall.shut'
const openPath = '/etc/quorate/firewall.nft'
const shutPath = '/etc/quorate/firewall.shut.nft'
/** nft takes a pattern that matches nothing, and refuses a file that is not there (measured with 1.0.6). */
const shutPattern = '/etc/quorate/firewall.shut.nf[t]'

/**
 * The same statements in two files, and the chain holds both: the one that is changed before everything else lets in what will be needed, the one
 * that is changed after everything else stops letting in what was needed before, and turns away the rest. So while a rollout is between the two,
 * however many hosts are done, every host lets in what the old definition and what the new one wants.
 */
function parts(host: string, { kind, accepts }: FirewallSettings): readonly Part[] {
  const from = [servicePlace('firewall'), hostPlace({ name: host, kind }, 'addresses')]
  const fingerprint = createHash('sha256').update(accepts.join('\n')).digest('hex').slice(0, 16)
  const common = { reach: 'host', needs: { packages: { nftables: '/usr/sbin/nft' }, directories: [] } } as const
  return [
    {
      ...common,
      id: 'firewall.open',
      layer: 0,
      files: [
        file(openPath, template(open, { accepts, fingerprint, shutPattern }), from),
        file(`/etc/systemd/system/${unit}`, template(unitFile, { openPath }), from),
        file(
          '/etc/systemd/system/nftables.service.d/quorate-firewall.conf',
          template(flushed, { rules: openPath }),
          from,
        ),
      ],
      onRemove: { acts: unitGone(unit), interrupts: [], maxSeconds: 0 },
      afterwards: 'this host accepts every connection again',
      check: [accepted],
      probe: [unitActive(unit, 10), loaded(`lets in ${fingerprint}`)],
    },
    {
      ...common,
      id: closingPart,
      layer: 9,
      files: [file(shutPath, template(shut, { accepts, fingerprint, openPath }), from)],
      // The other part takes the table away, and goes first.
      onRemove: quiet,
      check: [accepted],
      probe: [loaded(`shuts out ${fingerprint}`)],
    },
  ]
}

function packetFilter({ accepts }: FirewallSettings): PacketFilter {
  return { closingPart, isEnforced: loaded('shuts out [0-9a-f]+'), rules: acceptRules(accepts) }
}

/** Whoever speaks with the host goes on: what is established is let in first, before and after. */
const load: Effect = {
  acts: [
    { run: ['systemctl', 'daemon-reload'] },
    { unit, do: 'enable' },
    { unit, do: 'start' },
    { unit, do: 'reload' },
  ],
  interrupts: [],
  maxSeconds: 0,
}

const accepted: Probe = {
  title: `nftables accepts ${openPath}`,
  run: ['nft', '-c', '-f', openPath],
  exit: [0],
  withinSeconds: 0,
}

function loaded(comment: string): Probe {
  return {
    title: `the table that is loaded ${comment}`,
    run: ['nft', 'list', 'table', 'inet', 'quorate_filter'],
    exit: [0],
    stdout: `comment "${comment}"`,
    quote: 'comment "(?:lets in|shuts out) .*"',
    withinSeconds: 0,
  }
}

function file(path: string, text: Text, from: readonly Place[]): File {
  return { path, mode: '0644', owner: 'root:root', store: 'disk', text, from, onChange: load }
}
