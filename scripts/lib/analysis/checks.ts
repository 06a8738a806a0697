/** The checks that every lab's requirements can name, as base.schema.json describes them. */
import { hostsOf, nodesIn, type Verdict } from '../../../renderers/renderer.ts'
import { isPrivate } from '../../../renderers/shared/network/subnet.ts'
import { having } from './having.ts'
import { type AskedNetwork, networkVerdict, nobody } from './network-check.ts'
import { isOf, type Scene } from './scene.ts'

/** By check, what stands behind its name. */
interface Asked {
  readonly nodes: number | { readonly atLeast: number }
  readonly hosted: 'external'
  readonly network: AskedNetwork
  readonly quorum: readonly string[]
  readonly survives: 'any-one-node'
  readonly replicated: string
  readonly tagged: string
  readonly manual: { readonly by: string; readonly on: string }
}

export const checks: { readonly [Name in keyof Asked]: (asked: Asked[Name], scene: Scene) => Verdict } = {
  nodes,
  hosted,
  network: networkVerdict,
  quorum,
  survives,
  replicated,
  tagged,
  manual: ({ by, on }) => ({ holds: true, found: `${by} looked on ${on}`, help: '' }),
}

function nodes(asked: Asked['nodes'], { lab }: Scene): Verdict {
  const count = nodesIn(lab).length
  const holds = typeof asked === 'number' ? count === asked : count >= asked.atLeast
  const wanted = typeof asked === 'number' ? String(asked) : `${asked.atLeast} or more`
  const found = `the lab has ${count} ${count === 1 ? 'node' : 'nodes'}`
  return { holds, found, help: `the requirement wants ${wanted}: add or remove nodes, or change it` }
}

function hosted(_: Asked['hosted'], { lab }: Scene): Verdict {
  const { network } = lab.management
  const inside = nodesIn(lab).flatMap(({ name, addresses }) =>
    (addresses[network]?.addresses ?? []).filter(({ ip }) => isPrivate(ip)).map(({ ip }) => ({ name, ip })),
  )
  const [first] = inside
  if (first === undefined)
    return { holds: true, found: `the nodes have public addresses only in "${network}"`, help: '' }
  const found = `${first.name} has the private address ${first.ip} in "${network}"`
  return { holds: false, found, help: 'give it a public address, or have a person check it (manual:)' }
}

function quorum(asked: Asked['quorum'], { lab, groups }: Scene): Verdict {
  const unknown = nobody(lab, asked)
  if (unknown !== null) return unknown
  const wanted = hostsOf(lab, asked).map(({ name }) => name)
  const all = [...groups.values()].filter(({ kind }) => kind === 'quorum')
  const lacking = all.map(({ id, members }) => {
    const voters = new Set(members.filter(({ votes }) => votes > 0).map(({ host }) => host))
    return { id, without: wanted.filter((name) => !voters.has(name)) }
  })
  const best = lacking.toSorted((a, b) => a.without.length - b.without.length)[0]
  if (best === undefined) {
    return {
      holds: false,
      found: 'no service of this lab has a quorum',
      help: 'add one, such as services/corosync.yaml',
    }
  }
  if (best.without.length === 0) return { holds: true, found: `${wanted.join(', ')} vote in ${best.id}`, help: '' }
  const help = `let ${best.without.join(', ')} join ${best.id}`
  return { holds: false, found: `${having(best.without)} no vote in ${best.id}`, help }
}

function survives(_: Asked['survives'], { lab, deaths }: Scene): Verdict {
  const all = nodesIn(lab)
  if (all.length < 2) return { holds: false, found: 'the lab has no second node', help: 'add one below nodes/' }
  const outages = deaths().filter(({ kind, outcome }) => kind === 'node' && outcome === 'outage')
  const [first] = outages
  const [fix] = first?.fixes ?? []
  if (first === undefined || fix === undefined) {
    return { holds: true, found: `any one of the ${all.length} nodes may fail`, help: '' }
  }
  const fallen = first.groups.filter(({ margin }) => margin < 0).map(({ group }) => group)
  const found = `a failure of ${first.hosts.join(', ')} would stop ${fallen.join(', ')}: ${fix.message}`
  return { holds: false, found, help: `${fix.help} (${fix.at.file}); "quorate failures" shows everything` }
}

function replicated(asked: Asked['replicated'], { deaths }: Scene): Verdict {
  const hits = deaths().flatMap(({ hosts, groups }) =>
    groups.filter(({ group }) => isOf(group, asked)).map((left) => ({ ...left, host: hosts.join(', ') })),
  )
  if (hits.length === 0) {
    return {
      holds: false,
      found: `the lab runs no service "${asked}"`,
      help: 'name a service that the lab runs',
    }
  }
  const fallen = hits.find(({ margin }) => margin < 0)
  if (fallen === undefined) return { holds: true, found: `${asked} keeps running whichever host fails`, help: '' }
  const found = `a failure of ${fallen.host} would stop ${fallen.group}`
  return { holds: false, found, help: 'set it up on another node as well; "quorate failures" shows where' }
}

function tagged(asked: Asked['tagged'], { lab }: Scene): Verdict {
  const names = Object.values(lab.hosts).flatMap(({ name, tags }) => (tags.includes(asked) ? [name] : []))
  const found = names.length === 0 ? `no host has the tag "${asked}"` : `the tag "${asked}" is on ${names.join(', ')}`
  return { holds: names.length > 0, found, help: `give a host the tag "${asked}"` }
}
