/**
 * Builds the root file systems that rehearsal machines boot from. Each is built once per package set and cached in a
 * folder named by a hash of its inputs.
 */
import { mkdir, readdir, rm, stat, utimes, readFile, rename } from 'node:fs/promises'
import { join } from 'node:path'
import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import type { HostConfigBundle, LabRendering } from '../../bundle/rendering.ts'
import { compareStrings, unique } from '../../../../renderers/shared/collections.ts'
import { canonicalJson, sha256 } from '../../bundle/canonical.ts'
import { runProcessOrThrow } from '../run-process.ts'
import { defaultDebianRelease, type DebianRelease } from '../../../../renderers/shared/model/lab.ts'
import { failed, FailureError } from '../../failure.ts'
import { isCloudVm, isProxmoxNodeBundle } from '../../simulator/bundles.ts'

/** The root file system that a machine boots from. */
export interface RootfsImage {
  readonly folder: string
  readonly packages: readonly string[]
}

export interface ImageCache {
  /** The cache folder, which is created if missing. */
  readonly folder: string
  /** Called before an image is built, which takes a minute or more. */
  onBuild(packages: readonly string[], suite: string): void
}

export const debianCodenames: Readonly<Record<DebianRelease, string>> = { 12: 'bookworm', 13: 'trixie' }

/** Increment this when the way images are built changes. */
const recipeVersion = 1
/** Images that have not been used for this long are removed when another image is built. */
const maxUnusedDays = 30

/** Packages that every server has before any service is installed. */
const basePackages = ['dbus', 'iproute2', 'openssh-server', 'procps', 'systemd', 'systemd-sysv']
/** As in Debian's cloud images. They make /etc/resolv.conf and /sbin/resolvconf links to systemd-resolved. */
const cloudVmPackages = ['libnss-resolve', 'systemd-resolved']
/** The installer's bridge needs ifupdown2, and the test double that provides /etc/pve needs FUSE. */
const proxmoxNodePackages = ['ifupdown2', 'python3-fusepy']

/**
 * Returns an image for each host of the given revisions. If a host is in several revisions, the last one applies. Hosts
 * of the same kind and Debian release share an image, but cloud VMs have their own. Throws a FailureError if an image
 * cannot be built.
 */
export async function ensureHostImages(
  renderings: readonly Pick<LabRendering, 'hosts' | 'guests'>[],
  cache: ImageCache,
): Promise<Readonly<Record<string, RootfsImage>>> {
  const bundles = renderings.flatMap(({ hosts }) => Object.values(hosts))
  const latest = new Map(bundles.map((bundle) => [bundle.host, bundle]))
  const shared = new Map<string, Promise<RootfsImage>>()
  const imageKind = ({ host, kind }: HostConfigBundle) =>
    renderings.some((rendering) => isCloudVm(rendering, host)) ? 'cloud' : kind

  const build = async (kind: string, debian: HostConfigBundle['debian']): Promise<RootfsImage> => {
    const needed = rehearsalImageAptPackages(bundles.filter((bundle) => imageKind(bundle) === kind))
    const packages = kind === 'cloud' ? unique([...needed, ...cloudVmPackages]).toSorted() : needed
    return { packages, folder: await ensureRootfsImage({ packages, debian }, cache) }
  }
  const all = [...latest].map(async ([host, bundle]) => {
    const key = `${imageKind(bundle)} ${bundle.debian ?? ''}`
    const image = shared.get(key) ?? build(imageKind(bundle), bundle.debian)
    shared.set(key, image)
    return [host, await image] as const
  })
  return Object.fromEntries(await Promise.all(all))
}

/** Returns the sorted packages for these hosts: a minimal server plus what their parts need. */
export function rehearsalImageAptPackages(bundles: readonly HostConfigBundle[]): readonly string[] {
  const platform = bundles.some(isProxmoxNodeBundle) ? proxmoxNodePackages : []
  return unique([...basePackages, ...requiredServicePackages(bundles), ...platform]).toSorted()
}

/**
 * Returns the sorted packages that the services of these bundles need, plus sudo if quorate does not log in as root.
 */
export function requiredServicePackages(bundles: readonly HostConfigBundle[]): readonly string[] {
  const parts = bundles.flatMap((bundle) => bundle.parts)
  const packages = parts.flatMap(({ needs }) => Object.keys({ ...needs.packages, ...needs.installed }))
  if (bundles.some(({ way }) => way.user !== 'root')) packages.push('sudo')
  return unique(packages).toSorted()
}

/**
 * Returns the folder of an image with these packages, building it from this machine's apt sources if needed. Throws a
 * FailureError if the build fails.
 */
export async function ensureRootfsImage(
  { packages, debian }: { readonly packages: readonly string[]; readonly debian: HostConfigBundle['debian'] },
  { folder, onBuild }: ImageCache,
): Promise<string> {
  const { suite, sources } = await resolveImageSources(debian)
  const inputs = { recipe: recipeVersion, suite, architecture: process.arch, packages }
  const name = sha256(canonicalJson(inputs)).slice(0, 16)
  const image = join(folder, name)
  if (existsSync(image)) {
    await utimes(image, new Date(), new Date())
    return image
  }
  onBuild(packages, suite)
  await mkdir(folder, { recursive: true })
  await removeUnusedImages(folder)
  const partial = join(folder, `.half-${name}`)
  const buildOnce = ['flock', join(folder, `.lock-${name}`), '/bin/sh', '-c', buildOnceScript, 'sh', image, partial]
  // With --quiet, mmdebstrap would not print apt's errors.
  const options = [
    '--variant=minbase',
    `--include=${packages.join(',')}`,
    ...['doc', 'man', 'locale', 'info'].map((what) => `--dpkgopt=path-exclude=/usr/share/${what}/*`),
    // Remove the SSH host keys and the machine ID, because every machine gets its own.
    '--customize-hook=rm -f "$1"/etc/ssh/ssh_host_* "$1"/etc/machine-id',
    '--customize-hook=touch "$1"/etc/machine-id',
  ]
  await runProcessOrThrow([...buildOnce, 'mmdebstrap', ...options, suite, partial, ...sources], '', (output) =>
    findUnavailablePackages(output, suite),
  )
  return image
}

export class UnavailablePackagesError extends FailureError {
  readonly packages: readonly string[]

  constructor(packages: readonly string[], suite: string) {
    const what = `Debian (${suite}) has no package ${packages.join(', ')}, and rehearsal hosts have no internet and no other package sources`
    const next =
      'correct the name; if the package comes from your own source, deploy this change without a rehearsal, and later ones leave its item out'
    super({ code: 'rehearsal-setup-failed', what, where: 'rehearse', now: 'no real host was touched', next }, 4)
    this.packages = packages
  }
}

/** Reads apt's errors in the output of a failed build. */
export function findUnavailablePackages(output: string, suite: string): UnavailablePackagesError | null {
  const pattern = /^(?:E|Error): (?:Unable to locate package (\S+)|Package '(\S+)' has no installation candidate)/gm
  const packages = unique([...output.matchAll(pattern)].map(([, unknown, virtual]) => (unknown ?? virtual)!))
  return packages.length === 0 ? null : new UnavailablePackagesError(packages, suite)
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

/**
 * Builds a container template, because rehearsal hosts cannot download one. Returns the path of the archive, which is
 * cached beside the images. Throws a FailureError if the build fails.
 */
export async function buildLxcTemplateArchive(
  packages: readonly string[],
  debian: DebianRelease | undefined,
  images: ImageCache,
): Promise<string> {
  // pct writes /etc/network/interfaces, which needs ifupdown2. Proxmox VE's own Debian template has it too.
  const all = unique([...packages, 'ifupdown2']).toSorted()
  const image = await ensureRootfsImage({ packages: all, debian }, images)
  const archive = `${image}.tar.gz`
  const isCached = await utimes(archive, new Date(), new Date()).then(
    () => true,
    () => false,
  )
  if (isCached) return archive
  const partial = `${archive}.${randomBytes(4).toString('hex')}`
  const options = ['--numeric-owner', '--use-compress-program=gzip -1', '--exclude=./dev/*']
  await runProcessOrThrow(['tar', '--create', ...options, '--file', partial, '--directory', image, '.'])
  await rename(partial, archive)
  return archive
}

/** This machine's apt sources, adapted to the release that the lab's hosts run. */
export interface ImageSources {
  /** A release name such as "trixie". */
  readonly suite: string
  /** In the form that mmdebstrap accepts: file paths, or sources.list(5) lines. */
  readonly sources: readonly string[]
}

/** The Debian 12 key also signs the Debian 13 archive. */
const keyring = 'usr/share/keyrings/debian-archive-keyring.gpg'

/**
 * `debian` is the release set in the lab. If it is undefined, an Ubuntu machine uses its own packages. `root` is this
 * machine's root directory. Throws a FailureError if Debian's archive keyring is needed but missing.
 */
export async function resolveImageSources(debian: DebianRelease | undefined, root = '/'): Promise<ImageSources> {
  const release = await readFile(join(root, 'etc/os-release'), 'utf8')
  const isDebian = /^ID=debian$/m.test(release)
  const localSuite = /^VERSION_CODENAME=(\S+)$/m.exec(release)?.[1] ?? 'stable'
  const suite = debian === undefined && !isDebian ? localSuite : debianCodenames[debian ?? defaultDebianRelease]
  const files = await readSourceFiles(root)
  if (suite === localSuite) return { suite, sources: [...files.keys()] }
  if (!isDebian) return { suite, sources: await officialDebianSources(suite, root) }
  const lines = [...files].flatMap(([path, text]) =>
    path.endsWith('.sources') ? parseDeb822(text) : parseSourcesList(text),
  )
  const retargeted = lines.flatMap((line) => retargetSource(line, localSuite, suite))
  return { suite, sources: retargeted.length > 0 ? retargeted : await officialDebianSources(suite, root) }
}

interface AptSource {
  /** The options between the square brackets. */
  readonly options: readonly string[]
  readonly uri: string
  readonly suite: string
  readonly components: readonly string[]
}

/**
 * Rewrites a Debian source for another release. Drops third-party sources, because they name their releases differently
 * and may not support this one.
 */
function retargetSource({ options, uri, suite, components }: AptSource, from: string, to: string): readonly string[] {
  const part = suite.slice(from.length)
  const isOfficial =
    suite.startsWith(from) &&
    ['', '-updates', '-security'].includes(part) &&
    components.includes('main') &&
    !options.some((option) => option.startsWith('signed-by=') && !option.includes('debian-archive'))
  if (!isOfficial) return []
  const bracketed = options.length === 0 ? [] : [`[${options.join(' ')}]`]
  return [['deb', ...bracketed, uri, `${to}${part}`, ...components].join(' ')]
}

/** The fallback for a machine that has no Debian sources. */
async function officialDebianSources(suite: string, root: string): Promise<readonly string[]> {
  const key = join(root, keyring)
  if (!existsSync(key))
    throw failed('sandbox-unavailable', 'rehearse', {
      what: `the lab's hosts run Debian (${suite}), but this machine lacks ${key}, which is needed to verify Debian packages`,
      now: 'nothing was built',
      next: 'apt-get install debian-archive-keyring',
    })
  const from = (folder: string, name: string) => `deb [signed-by=${key}] http://deb.debian.org/${folder} ${name} main`
  return [from('debian', suite), from('debian', `${suite}-updates`), from('debian-security', `${suite}-security`)]
}

function parseSourcesList(text: string): readonly AptSource[] {
  return [...text.matchAll(/^\s*deb\s+(?:\[([^\]]*)\]\s*)?(\S+)\s+(\S+)([^#\n]*)/gm)].map((match) => {
    const [, options = '', uri = '', suite = '', components = ''] = match
    return { options: splitWords(options), uri, suite, components: splitWords(components) }
  })
}

function parseDeb822(text: string): readonly AptSource[] {
  const sources: AptSource[] = []
  for (const block of text.replaceAll(/^#.*\n/gm, '').split(/\n\s*\n/)) {
    const fields = new Map<string, string>()
    for (const [, name = '', value = ''] of block.matchAll(/^([A-Za-z-]+):(.*(?:\n[ \t].*)*)/gm))
      fields.set(name.toLowerCase(), value)
    const values = (name: string) => splitWords(fields.get(name) ?? '')
    if (!values('types').includes('deb') || values('enabled')[0] === 'no') continue
    // These fields have an equivalent option in the one-line format.
    const optionNames = ['signed-by', 'trusted'].filter((name) => values(name).length > 0)
    const options = optionNames.map((name) => `${name}=${values(name).join(',')}`)
    for (const uri of values('uris'))
      for (const suite of values('suites')) sources.push({ options, uri, suite, components: values('components') })
  }
  return sources
}

function splitWords(text: string): readonly string[] {
  return text.split(/\s+/).filter((word) => word !== '')
}

/** Returns the texts by path. */
async function readSourceFiles(root: string): Promise<ReadonlyMap<string, string>> {
  const folder = join(root, 'etc/apt/sources.list.d')
  const names = await readdir(folder).catch(() => [])
  const paths = names.toSorted(compareStrings).map((name) => join(folder, name))
  const files = new Map<string, string>()
  for (const path of [join(root, 'etc/apt/sources.list'), ...paths]) {
    if (!/\.(list|sources)$/.test(path)) continue
    const text = await readFile(path, 'utf8').catch(() => null)
    if (text !== null) files.set(path, text)
  }
  return files
}
