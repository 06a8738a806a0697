/** Key pairs that are made on their hosts: read back, compared with what was deployed, and made where there never was one. */
import type { Id } from '../../../../../renderers/shared/model/lab.ts'
import type { Secrets } from '../../../bundle/fill.ts'
import { deployedAs, deployedHalf, madeKeyIn } from '../../../bundle/made-key.ts'
import type { Bundle, Rendering } from '../../../bundle/rendering.ts'
import { refusedRun } from '../../../failure.ts'
import { allOf } from '../../all-of.ts'
import { isAsked } from '../../only.ts'
import { noSecrets } from '../../state/assess.ts'
import { keysIn } from '../../state/key-pairs.ts'
import type { Facts, MadeKey } from '../../state/facts.ts'
import { fingerprintOf } from '../../ssh/known-hosts.ts'
import type { DeployRequest } from '../../request.ts'
import type { Tools } from '../tools.ts'
import { generateKeyPairs, type KeyPairRequest } from '../../host/client/host-state.ts'

/** A pair that the files to be deployed need. */
interface Asked {
  readonly id: Id
  readonly host: string
  /** Null where there is none, or where the host is lost. */
  readonly found: MadeKey | null
  /** The public halves that hosts were deployed with: one, unless a run that brings another one was killed. */
  readonly deployed: readonly string[]
}

/** A run, as far as its keys go. */
type Keyed = DeployRequest & Pick<Tools, 'session'>

/**
 * The run with the public halves in it, as secrets and as what the manifests will name; a run that does not apply makes no key, and goes on
 * without those that are not there yet.
 * Throws a FailureError (exit 4) where a host has another key than the one that was deployed, or none any more, and nobody accepted that; and where
 * the public half of a lost host's key is known to nobody.
 */
export async function withMadeKeys<R extends Keyed>(run: R, facts: ReadonlyMap<string, Facts>): Promise<R> {
  const asked = askedFor(run, facts)
  const unknown = asked.filter((each) => facts.has(each.host) && isUnknown(each))
  refuseStray(run, unknown)
  refuseUnknown(unknown.filter(({ id }) => !run.acceptKey.includes(id)))
  if (asked.length === 0) return run
  const keys = new Map(asked.flatMap((each) => there(each, facts) ?? []))
  if (run.apply) {
    const missing = asked.filter(({ id }) => !keys.has(id))
    for (const [id, key] of await made(run, missing, facts)) keys.set(id, key)
  }
  return { ...run, target: pinned(run.target, keys), secrets: withKeys(run, keys) }
}

/** The key pairs of a host that are not those that were deployed: to go on with them, a person has to accept them. */
export function otherKeysOf(host: string, request: DeployRequest, facts: ReadonlyMap<string, Facts>): readonly Id[] {
  return askedFor(request, facts).flatMap((each) => (each.host === host && isUnknown(each) ? [each.id] : []))
}

function askedFor(request: DeployRequest, facts: ReadonlyMap<string, Facts>): readonly Asked[] {
  const { target } = request
  const all = Object.keys(target.secrets).filter((id) => target.secrets[id]?.madeOn !== undefined)
  if (all.length === 0) return []
  const bundles = Object.values(target.hosts).filter(({ host }) => isAsked(request, host))
  const needed = new Set(bundles.flatMap(secretsIn).map(([id]) => id))
  const ids = all.filter((id) => needed.has(id))
  const deployed = new Map(ids.map((id) => [id, new Set<string>()]))
  for (const { manifest } of facts.values()) {
    for (const [id, fingerprint] of manifest === null ? [] : secretsIn(manifest)) {
      const half = deployedHalf(fingerprint)
      if (half !== null) deployed.get(id)?.add(half)
    }
  }
  return ids.map((id) => {
    const host = target.secrets[id]?.madeOn ?? ''
    return { id, host, found: facts.get(host)?.keys[id] ?? null, deployed: [...(deployed.get(id) ?? [])].toSorted() }
  })
}

function secretsIn({ parts }: Bundle): readonly (readonly [Id, string])[] {
  return parts.flatMap(({ files }) => files.flatMap(({ secrets }) => Object.entries(secrets)))
}

function isUnknown({ found, deployed }: Asked): boolean {
  return deployed.some((half) => half !== found?.publicHalf)
}

/** Null where it is not there yet. Of a lost host's, what its peers were deployed with has to do. */
function there({ id, host, found, deployed }: Asked, facts: ReadonlyMap<string, Facts>) {
  if (facts.has(host)) return found === null ? null : [[id, found] as const]
  const [half, ...more] = deployed
  if (half !== undefined && more.length === 0) return [[id, { publicHalf: half, hash: '' }] as const]
  const what = `${host} is left out, and ${half === undefined ? 'nobody has' : 'its peers do not agree on'} the public half of its key "${id}"`
  const next = `bring ${host} back; or, if it is lost for good, take it out of the lab`
  throw refusedRun('generated-key-unknown', what, host, next, 4)
}

async function made(
  { session, report, target }: Keyed,
  missing: readonly Asked[],
  facts: ReadonlyMap<string, Facts>,
): Promise<readonly (readonly [Id, MadeKey])[]> {
  const hosts = [...new Set(missing.map(({ host }) => host))]
  const all = await allOf(hosts, async (host) => {
    const ids = missing.filter((each) => each.host === host).map(({ id }) => id)
    const requests = ids.map((id): KeyPairRequest => ({
      id,
      algorithm: target.secrets[id]?.kind === 'x25519-key-pair' ? 'x25519' : 'rsa',
      adoptFrom: madeByHand(id, facts.get(host), target),
    }))
    const answer = keysIn(host, await generateKeyPairs(session, host, requests))
    return ids.map((id) => {
      const key = answer[id]
      if (key === undefined) throw new Error(`${host} does not say which key "${id}" it made`)
      report({ kind: 'made', host, key: id, fingerprint: shown(key.publicHalf) })
      return [id, key] as const
    })
  })
  return all.flat()
}

/** Where a host that we take over has the key already: its peers know it by that one. Never a file that we wrote, with a key that was in the lab. */
function madeByHand(id: Id, fact: Facts | undefined, { hosts, contents }: Rendering): string | null {
  const files = hosts[fact?.host ?? '']?.parts.flatMap((part) => part.files) ?? []
  const path = files.find(({ secrets, content }) => id in secrets && madeKeyIn(contents[content] ?? []) === id)?.path
  if (path === undefined || fact?.paths[path]?.kind !== 'file') return null
  return fact.managed.some((file) => file.path === path) ? null : path
}

/** Every file names the public halves that it is about. */
function pinned(target: Rendering, keys: ReadonlyMap<Id, MadeKey>): Rendering {
  const pins = new Map([...keys].map(([id, { publicHalf }]) => [id, deployedAs(publicHalf)]))
  const pin = (secrets: Readonly<Record<Id, string>>) =>
    Object.fromEntries(Object.entries(secrets).map(([id, fingerprint]) => [id, pins.get(id) ?? fingerprint]))
  const hosts = Object.values(target.hosts).map((bundle) => {
    const parts = bundle.parts.map((part) => ({
      ...part,
      files: part.files.map((file) => ({ ...file, secrets: pin(file.secrets) })),
    }))
    return [bundle.host, { ...bundle, parts }] as const
  })
  return { ...target, hosts: Object.fromEntries(hosts) }
}

function withKeys({ secrets, target }: DeployRequest, keys: ReadonlyMap<Id, MadeKey>): Secrets {
  const lab = secrets ?? noSecrets
  const keyOf = (id: Id) => {
    const key = keys.get(id)
    if (key === undefined) throw new Error(`the key "${id}" is not made yet`)
    return key
  }
  const isMade = (id: Id) => target.secrets[id]?.madeOn !== undefined
  return {
    value(id, kind, half) {
      if (!isMade(id)) return lab.value(id, kind, half)
      if (half === 'public') return kind === 'x25519-key-pair' ? keyOf(id).publicHalf : pem(keyOf(id).publicHalf)
      throw new Error(`the private half of "${id}" stays on its host`)
    },
    seen: lab.seen,
    has: (id) => (isMade(id) ? keys.has(id) : secrets !== null),
    hashOnHost: (id) => keyOf(id).hash,
  }
}

/** PKCS#1, as OpenSSL writes it. */
function pem(publicHalf: string): string {
  const lines = publicHalf.match(/.{1,64}/g) ?? []
  return ['-----BEGIN RSA PUBLIC KEY-----', ...lines, '-----END RSA PUBLIC KEY-----', ''].join('\n')
}

function refuseStray({ acceptKey, only }: DeployRequest, unknown: readonly Asked[]): void {
  if (acceptKey.length > 0 && only.length > 0) {
    const next = 'leave --only out: whoever has the public half of the old key has to get that of the new one'
    throw refusedRun('usage', 'another key cannot be accepted on some hosts alone', '--accept-key', next, 2)
  }
  const stray = acceptKey.filter((id) => !unknown.some((each) => each.id === id))
  if (stray.length === 0) return
  const next = 'leave it out: only a key that is another one than was deployed has to be accepted'
  throw refusedRun('usage', `there is no other key to accept for ${stray.join(', ')}`, '--accept-key', next, 2)
}

function refuseUnknown(unknown: readonly Asked[]): void {
  if (unknown.length === 0) return
  const what = unknown.map(({ id, host, found, deployed }) => {
    const known = deployed
      .filter((half) => half !== found?.publicHalf)
      .map(shown)
      .join(' and ')
    if (found === null) return `${host} has lost its key "${id}", which was deployed as ${known}`
    return `${host} has another key "${id}" than was deployed: ${shown(found.publicHalf)} instead of ${known}`
  })
  const places = unknown.map(({ id, host }) => `${host}:/var/lib/quorate/keys/${id}.pem`)
  const accepted = unknown.map(({ id }) => `--accept-key ${id}`).join(' ')
  const next = `find out why: if the host was set up anew, or you removed the key to get another one, deploy with  ${accepted}; else somebody may stand in for the host, or a backup of the file has to be put back`
  throw refusedRun('generated-key-changed', what.join('; '), places.join(', '), next, 4)
}

/** "SHA256:…", of the public half. */
function shown(publicHalf: string): string {
  return fingerprintOf(Buffer.from(publicHalf, 'base64'))
}
