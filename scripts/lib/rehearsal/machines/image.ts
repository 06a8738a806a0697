/**
 * Builds the root file systems that rehearsal machines boot from. Each is built once per package set and cached in a
 * folder named by a hash of its inputs.
 */
import { mkdir, readdir, rm, stat, utimes } from 'node:fs/promises'
import { join } from 'node:path'
import type { HostConfigBundle, LabRendering } from '../../bundle/rendering.ts'
import { compareStringsByCodeUnit, unique } from '../../../../renderers/shared/collections.ts'
import { canonicalJson, sha256 } from '../../bundle/canonical.ts'
import { runProcessOrThrow } from '../run-process.ts'
import { resolveRehearsalImageAptSources } from './apt-sources.ts'

/** Increment this when the way images are built changes. */
const recipeVersion = 1
/** Images that have not been used for this long are removed when another image is built. */
const maxUnusedDays = 30

/** Packages that every server has before any service is installed. */
const basePackages = ['dbus', 'iproute2', 'openssh-server', 'procps', 'systemd', 'systemd-sysv']
/** Needed by the test double that provides /etc/pve. */
const pmxcfsDoublePackages = ['python3-fusepy']

/** Returns the sorted packages for these hosts: a minimal server plus what their parts need. */
export function rehearsalImageAptPackages(bundles: readonly HostConfigBundle[]): readonly string[] {
  const doubles = bundles.some(({ platform, kind }) => platform === 'proxmox' && kind === 'node')
    ? pmxcfsDoublePackages
    : []
  return unique([...basePackages, ...requiredServicePackages(bundles), ...doubles]).toSorted(compareStringsByCodeUnit)
}

/**
 * Returns the sorted packages that the services of these bundles need, plus sudo if quorate does not log in as root.
 */
export function requiredServicePackages(bundles: readonly HostConfigBundle[]): readonly string[] {
  const needed = bundles.flatMap(({ parts }) =>
    parts.flatMap(({ needs }) => Object.keys({ ...needs.packages, ...needs.installed })),
  )
  const sudo = bundles.some(({ way }) => way.user !== 'root') ? ['sudo'] : []
  return unique([...needed, ...sudo]).toSorted(compareStringsByCodeUnit)
}

/** The root file system that a machine boots from. */
export interface RehearsalRootfsImage {
  readonly folder: string
  readonly packages: readonly string[]
}

export interface RehearsalImageCache {
  /** The cache folder, which is created if missing. */
  readonly folder: string
  /** Called before an image is built, which takes a minute or more. */
  onBuild(packages: readonly string[], suite: string): void
}

/**
 * Returns an image for each host of the given revisions. If a host is in several revisions, the last one applies. Hosts
 * of the same kind and Debian release share an image. Throws a FailureError if an image cannot be built.
 */
export async function ensureRootfsImageForEachHost(
  renderings: readonly Pick<LabRendering, 'hosts'>[],
  cache: RehearsalImageCache,
): Promise<Readonly<Record<string, RehearsalRootfsImage>>> {
  const bundles = renderings.flatMap(({ hosts }) => Object.values(hosts))
  const latest = new Map(bundles.map((bundle) => [bundle.host, bundle]))
  const shared = new Map<string, Promise<RehearsalRootfsImage>>()
  const sharedImage = ({ kind, debian }: HostConfigBundle) => {
    const key = `${kind} ${debian ?? ''}`
    const image = shared.get(key) ?? build(kind, debian)
    shared.set(key, image)
    return image
  }
  const build = async (
    kind: HostConfigBundle['kind'],
    debian: HostConfigBundle['debian'],
  ): Promise<RehearsalRootfsImage> => {
    const packages = rehearsalImageAptPackages(bundles.filter((bundle) => bundle.kind === kind))
    return { packages, folder: await ensureRootfsImageWithPackages({ packages, debian }, cache) }
  }
  const all = [...latest.values()].map(async (bundle) => [bundle.host, await sharedImage(bundle)] as const)
  return Object.fromEntries(await Promise.all(all))
}

/**
 * Returns the folder of an image with these packages, building it from this machine's apt sources if needed. Throws a
 * FailureError if the build fails.
 */
export async function ensureRootfsImageWithPackages(
  { packages, debian }: { readonly packages: readonly string[]; readonly debian: HostConfigBundle['debian'] },
  { folder, onBuild: onImageBuild }: RehearsalImageCache,
): Promise<string> {
  const { suite, sources } = await resolveRehearsalImageAptSources(debian)
  const name = sha256(canonicalJson({ recipe: recipeVersion, suite, architecture: process.arch, packages })).slice(
    0,
    16,
  )
  const image = join(folder, name)
  if (await exists(image)) {
    await utimes(image, new Date(), new Date())
    return image
  }
  onImageBuild(packages, suite)
  await mkdir(folder, { recursive: true })
  await removeUnusedImages(folder)
  const partial = join(folder, `.half-${name}`)
  await runProcessOrThrow([
    'flock',
    join(folder, `.lock-${name}`),
    '/bin/sh',
    '-c',
    buildOnceScript,
    'sh',
    image,
    partial,
    'mmdebstrap',
    '--quiet',
    '--variant=minbase',
    `--include=${packages.join(',')}`,
    ...['doc', 'man', 'locale', 'info'].map((what) => `--dpkgopt=path-exclude=/usr/share/${what}/*`),
    // Remove the SSH host keys and the machine ID, because every machine gets its own.
    '--customize-hook=rm -f "$1"/etc/ssh/ssh_host_* "$1"/etc/machine-id',
    '--customize-hook=touch "$1"/etc/machine-id',
    suite,
    partial,
    ...sources,
  ])
  return image
}

/**
 * Runs under a lock, so that one process builds the image and the others wait for it. Leftovers of a killed build are
 * removed first. `$1` is the image, `$2` the build folder, and the rest is the build command. PATH is reset, because
 * the build calls tools by name for every package and must get the system's versions.
 */
const buildOnceScript = `image=$1 half=$2 program=$(command -v "$3" || echo "$3"); shift 3
test ! -e "$image" || exit 0
rm -rf -- "$half" || exit
PATH=/usr/sbin:/usr/bin:/sbin:/bin "$program" "$@" && mv -T -- "$half" "$image" && exit
failed=$?; rm -rf -- "$half"; exit "$failed"`

async function removeUnusedImages(folder: string): Promise<void> {
  const cutoff = Date.now() - maxUnusedDays * 24 * 3600 * 1000
  for (const name of await readdir(folder)) {
    // Use ctime, which cannot be set, because mmdebstrap gives the folder an old mtime from Debian's packages.
    const { ctimeMs } = await stat(join(folder, name))
    if (ctimeMs < cutoff) await rm(join(folder, name), { recursive: true, force: true })
  }
}

async function exists(path: string): Promise<boolean> {
  return await stat(path).then(
    () => true,
    () => false,
  )
}
