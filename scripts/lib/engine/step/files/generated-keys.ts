/**
 * Manages the key pairs that are generated on their hosts: reads them, compares them with what was deployed, and
 * generates those that never existed.
 */
import type { Id } from '../../../../../renderers/shared/model/lab.ts'
import {
  publicKeyToFingerprint,
  publicKeyFromFingerprint,
  findHostGeneratedKeyPairId,
} from '../../../bundle/host-generated-keys.ts'
import type { HostConfigBundle, LabRendering, FileManifest } from '../../../bundle/rendering.ts'
import { refused } from '../../../failure.ts'
import { isSelectedByOnly } from '../../../hosts/host-selection.ts'
import { emptySecretSource } from '../../../hosts/state/assess.ts'
import { parseHostKeyPairRecords } from '../../../hosts/state/inspect.ts'
import type { HostFacts, KeyPairGeneratedOnHost, LabFacts } from '../../../hosts/state/facts.ts'
import { sshKeyFingerprint } from '../../../ssh/known-hosts.ts'
import type { DeployRequest } from '../../request.ts'
import type { StepContext } from '../context.ts'
import { generateKeyPairsOnHost, type KeyPairGenerationRequest } from '../../../hosts/client/host-state.ts'
import { mapValues } from '../../../../../renderers/shared/collections.ts'
import { mapBundleFiles } from '../../../hosts/state/bundle-lookup.ts'

/** A key pair that the target's files need. */
export interface RequiredKeyPair {
  readonly id: Id
  readonly host: string
  /** Null if the host has no such key or is lost. */
  readonly found: KeyPairGeneratedOnHost | null
  /**
   * The public keys of this pair that are deployed on the hosts. Normally there is one. There are more if a run was
   * killed while deploying a new key.
   */
  readonly deployed: readonly string[]
}

type KeyPairs = ReadonlyMap<Id, KeyPairGeneratedOnHost>
type KeyPairRequest = Pick<DeployRequest, 'target' | 'secrets' | 'only' | 'acceptKey'>

/**
 * Returns the run with the public keys added to its secrets and manifests, without those that do not exist yet.
 * Throws a FailureError (exit 4) if:
 * - a host's key is missing or differs from the deployed one, and the user has not accepted that
 * - the public key of a lost host is unknown
 */
export function loadHostKeyPairs<R extends KeyPairRequest>(run: R, facts: LabFacts): R {
  const required = listRequiredKeyPairs(run, facts)
  const changed = required.filter((pair) => facts.has(pair.host) && differsFromDeployed(pair))
  refuseInvalidAcceptKey(run, changed)
  refuseChangedKeys(changed.filter(({ id }) => !run.acceptKey.includes(id)))
  if (required.length === 0) return run
  const keys = new Map(required.flatMap((pair) => existingKey(pair, facts) ?? []))
  return { ...run, target: pinPublicKeys(run.target, keys), secrets: addKeysToSecrets(run, keys) }
}

export function listMissingKeyPairs(request: KeyPairRequest, facts: LabFacts): readonly RequiredKeyPair[] {
  return listRequiredKeyPairs(request, facts).filter(({ host, found }) => facts.has(host) && found === null)
}

/** The host's key pairs that differ from the deployed ones. The user must accept them to continue. */
export function findChangedKeyPairs(host: string, request: KeyPairRequest, facts: LabFacts): readonly Id[] {
  const pairs = listRequiredKeyPairs(request, facts)
  return pairs.filter((pair) => pair.host === host && differsFromDeployed(pair)).map(({ id }) => id)
}

function listRequiredKeyPairs(request: KeyPairRequest, facts: LabFacts): readonly RequiredKeyPair[] {
  const { target } = request
  const all = Object.keys(target.secrets).filter((id) => target.secrets[id]?.madeOn !== undefined)
  if (all.length === 0) return []
  const bundles = Object.values(target.hosts).filter(({ host }) => isSelectedByOnly(request, host))
  const needed = new Set(bundles.flatMap(listBundleSecrets).map(([id]) => id))
  const ids = all.filter((id) => needed.has(id))
  const deployed = new Map(ids.map((id) => [id, new Set<string>()]))
  for (const { manifest } of facts.values()) {
    for (const [id, fingerprint] of manifest === null ? [] : listBundleSecrets(manifest)) {
      const half = publicKeyFromFingerprint(fingerprint)
      if (half !== null) deployed.get(id)?.add(half)
    }
  }
  return ids.map((id) => {
    const host = target.secrets[id]?.madeOn ?? ''
    return { id, host, found: facts.get(host)?.keys[id] ?? null, deployed: [...(deployed.get(id) ?? [])].toSorted() }
  })
}

function listBundleSecrets({ parts }: HostConfigBundle): readonly (readonly [Id, string])[] {
  return parts.flatMap(({ files }) => files.flatMap(({ secrets }) => Object.entries(secrets)))
}

function differsFromDeployed({ found, deployed }: RequiredKeyPair): boolean {
  return deployed.some((half) => half !== found?.publicHalf)
}

/** Returns null if the key does not exist yet. For a lost host, uses the public key that is deployed on its peers. */
function existingKey({ id, host, found, deployed }: RequiredKeyPair, facts: LabFacts) {
  if (facts.has(host)) return found === null ? null : [[id, found] as const]
  const [half, ...more] = deployed
  if (half !== undefined && more.length === 0) return [[id, { publicHalf: half, hash: '' }] as const]
  const what = `${host} is skipped, and ${half === undefined ? 'no other host has' : 'its peers disagree about'} its public key "${id}"`
  const next = `bring ${host} back online, or remove it from the lab if it is permanently lost`
  throw refused('generated-key-unknown', host, { what, next })
}

export async function generateMissingKeys(
  { session, report, target }: Pick<DeployRequest, 'target'> & Pick<StepContext, 'session' | 'report'>,
  host: string,
  missing: readonly RequiredKeyPair[],
  facts: LabFacts,
): Promise<{ readonly importedIds: readonly Id[] }> {
  const requests = missing.map(({ id }): KeyPairGenerationRequest => ({
    id,
    algorithm: target.secrets[id]?.kind === 'x25519-key-pair' ? 'x25519' : 'rsa',
    adoptFrom: findAdoptableKeyFile(id, facts.get(host), target),
  }))
  const { pairs, importedIds } = await generateKeyPairsOnHost(session, host, requests)
  const generated = parseHostKeyPairRecords(host, pairs)
  for (const { id } of missing) {
    const key = generated[id]
    if (key === undefined) throw new Error(`${host} did not report the generated key "${id}"`)
    report({ kind: 'key-generated', host, key: id, fingerprint: publicKeyFingerprint(key.publicHalf) })
  }
  return { importedIds }
}

/**
 * The path of an existing key on an adopted host, which is reused because the peers know that key. Files that quorate
 * wrote are excluded, because their key was stored in the lab.
 */
function findAdoptableKeyFile(id: Id, fact: HostFacts | undefined, { hosts, contents }: LabRendering): string | null {
  const files = hosts[fact?.host ?? '']?.parts.flatMap((part) => part.files) ?? []
  const path = files.find(
    ({ secrets, content }) => id in secrets && findHostGeneratedKeyPairId(contents[content] ?? []) === id,
  )?.path
  if (path === undefined || fact?.paths[path]?.kind !== 'file') return null
  return fact.managed.some((file) => file.path === path) ? null : path
}

/** Records in each file's manifest the public keys that the file refers to. */
function pinPublicKeys(target: LabRendering, keys: KeyPairs): LabRendering {
  const pins = new Map([...keys].map(([id, { publicHalf }]) => [id, publicKeyToFingerprint(publicHalf)]))
  const pin = (file: FileManifest) => ({
    ...file,
    secrets: mapValues(file.secrets, (fingerprint, id) => pins.get(id) ?? fingerprint),
  })
  return { ...target, hosts: mapValues(target.hosts, (bundle) => mapBundleFiles(bundle, pin)) }
}

function addKeysToSecrets({ secrets, target }: KeyPairRequest, keys: KeyPairs): NonNullable<DeployRequest['secrets']> {
  const labSecrets = secrets ?? emptySecretSource
  const requireKey = (id: Id) => {
    const key = keys.get(id)
    if (key === undefined) throw new Error(`the key "${id}" has not been generated yet`)
    return key
  }
  const isGenerated = (id: Id) => target.secrets[id]?.madeOn !== undefined
  return {
    value(id, kind, half) {
      if (!isGenerated(id)) return labSecrets.value(id, kind, half)
      if (half === 'public')
        return kind === 'x25519-key-pair' ? requireKey(id).publicHalf : formatRsaPublicPem(requireKey(id).publicHalf)
      throw new Error(`the private key "${id}" never leaves its host`)
    },
    usedValues: labSecrets.usedValues,
    allValues: secrets?.allValues ?? [],
    has: (id) => (isGenerated(id) ? keys.has(id) : secrets !== null),
    hashOnHost: (id) => requireKey(id).hash,
  }
}

/** Uses the PKCS#1 format, as OpenSSL writes it. */
function formatRsaPublicPem(publicHalf: string): string {
  const lines = publicHalf.match(/.{1,64}/g) ?? []
  return ['-----BEGIN RSA PUBLIC KEY-----', ...lines, '-----END RSA PUBLIC KEY-----', ''].join('\n')
}

function refuseInvalidAcceptKey({ acceptKey, only }: KeyPairRequest, changed: readonly RequiredKeyPair[]): void {
  if (acceptKey.length > 0 && only.length > 0) {
    const next = 'omit --only, because every host that has the old public key must get the new one'
    throw refused('usage', '--accept-key', { what: 'a new key cannot be accepted on only some hosts', next, exit: 2 })
  }
  const unnecessary = acceptKey.filter((id) => !changed.some((pair) => pair.id === id))
  if (unnecessary.length === 0) return
  const next = 'omit --accept-key, which is needed only if a key differs from the deployed one'
  const what = `there is no changed key to accept for ${unnecessary.join(', ')}`
  throw refused('usage', '--accept-key', { what, next, exit: 2 })
}

function refuseChangedKeys(changed: readonly RequiredKeyPair[]): void {
  if (changed.length === 0) return
  const what = changed.map(({ id, host, found, deployed }) => {
    const others = deployed.filter((half) => half !== found?.publicHalf)
    const deployedFingerprints = others.map(publicKeyFingerprint).join(' and ')
    if (found === null) return `${host} has lost its key "${id}", which was deployed as ${deployedFingerprints}`
    return `the key "${id}" on ${host} differs from the deployed one: ${publicKeyFingerprint(found.publicHalf)} instead of ${deployedFingerprints}`
  })
  const locations = changed.map(({ id, host }) => `${host}:/var/lib/quorate/keys/${id}.pem`)
  const accepted = changed.map(({ id }) => `--accept-key ${id}`).join(' ')
  const next = `find out why. If the host was reinstalled, or you removed the key to get a new one, deploy with  ${accepted}; otherwise, another machine may be impersonating the host, or the file must be restored from a backup`
  throw refused('generated-key-changed', locations.join(', '), { what: what.join('; '), next })
}

/** The fingerprint in the form "SHA256:…". */
function publicKeyFingerprint(publicHalf: string): string {
  return sshKeyFingerprint(Buffer.from(publicHalf, 'base64'))
}
