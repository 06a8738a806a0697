/** The systems that a twin's machines start from: made once per set of packages, kept in a folder named after what is in it. */
import { mkdir, readdir, rm, stat, utimes } from 'node:fs/promises'
import { join } from 'node:path'
import type { Bundle, Rendering } from '../../bundle/rendering.ts'
import { byCodeUnits, canonicalJson, sha256 } from '../../bundle/canonical.ts'
import { aptSources } from './apt-sources.ts'
import { command } from '../command.ts'

/** Raised when images are made in another way. */
const recipe = 1
/** Images that nobody used for this long are removed when another one is made. Days. */
const keptDays = 30

/** What every server has before anybody installs anything for a service. */
const bare = ['dbus', 'iproute2', 'openssh-server', 'procps', 'systemd', 'systemd-sysv']
/** Proxmox VE's /etc/pve is played by a program that needs this. */
const standIn = ['python3-fusepy']

/** The packages that hosts of these bundles have: what their parts need, on top of a bare server. Sorted. */
export function packagesOf(bundles: readonly Bundle[]): readonly string[] {
  const played = bundles.some(({ platform, kind }) => platform === 'proxmox' && kind === 'node') ? standIn : []
  return [...new Set([...bare, ...servicePackages(bundles), ...played])].toSorted(byCodeUnits)
}

/** The packages that the services of these bundles need, and sudo if quorate does not log in as root. Sorted. */
export function servicePackages(bundles: readonly Bundle[]): readonly string[] {
  const needed = bundles.flatMap(({ parts }) =>
    parts.flatMap(({ needs }) => Object.keys({ ...needs.packages, ...needs.installed })),
  )
  const raised = bundles.some(({ way }) => way.user !== 'root') ? ['sudo'] : []
  return [...new Set([...needed, ...raised])].toSorted(byCodeUnits)
}

/** What a machine starts from. */
export interface Image {
  readonly folder: string
  readonly packages: readonly string[]
}

export interface Images {
  /** Where they are kept; made where it is missing. */
  readonly folder: string
  /** Called before an image is made: that takes a minute or more. */
  making(packages: readonly string[], suite: string): void
}

/**
 * By host, for a lab before and after a change: what is there after it counts. Nodes share an image, and so do guests, where they run the same
 * release of Debian. Throws a FailureError where one cannot be made.
 */
export async function imagesFor(
  sides: readonly Pick<Rendering, 'hosts'>[],
  images: Images,
): Promise<Readonly<Record<string, Image>>> {
  const bundles = sides.flatMap(({ hosts }) => Object.values(hosts))
  const latest = new Map(bundles.map((bundle) => [bundle.host, bundle]))
  const shared = new Map<string, Promise<Image>>()
  const share = ({ kind, debian }: Bundle) => {
    const key = `${kind} ${debian ?? ''}`
    const image = shared.get(key) ?? make(kind, debian)
    shared.set(key, image)
    return image
  }
  const make = async (kind: Bundle['kind'], debian: Bundle['debian']): Promise<Image> => {
    const packages = packagesOf(bundles.filter((bundle) => bundle.kind === kind))
    return { packages, folder: await imageOf({ packages, debian }, images) }
  }
  const all = [...latest.values()].map(async (bundle) => [bundle.host, await share(bundle)] as const)
  return Object.fromEntries(await Promise.all(all))
}

/** The folder of a system with these packages, from the machine's own apt sources. Throws a FailureError where it cannot be made. */
export async function imageOf(
  { packages, debian }: { readonly packages: readonly string[]; readonly debian: Bundle['debian'] },
  { folder, making }: Images,
): Promise<string> {
  const { suite, sources } = await aptSources(debian)
  const name = sha256(canonicalJson({ recipe, suite, architecture: process.arch, packages })).slice(0, 16)
  const image = join(folder, name)
  if (await exists(image)) {
    await utimes(image, new Date(), new Date())
    return image
  }
  making(packages, suite)
  await mkdir(folder, { recursive: true })
  await removeOld(folder)
  const half = join(folder, `.half-${name}`)
  await command([
    'flock',
    join(folder, `.lock-${name}`),
    '/bin/sh',
    '-c',
    makeOnce,
    'sh',
    image,
    half,
    'mmdebstrap',
    '--quiet',
    '--variant=minbase',
    `--include=${packages.join(',')}`,
    ...['doc', 'man', 'locale', 'info'].map((what) => `--dpkgopt=path-exclude=/usr/share/${what}/*`),
    // Every machine gets a key of its own, and is asked by nobody to look for updates.
    '--customize-hook=rm -f "$1"/etc/ssh/ssh_host_* "$1"/etc/machine-id',
    '--customize-hook=touch "$1"/etc/machine-id',
    suite,
    half,
    ...sources,
  ])
  return image
}

/**
 * One of those who want an image makes it, the others wait and find it. What a killed one left half made goes first. `$1`: the image; `$2`: where it
 * is made; then the program's words. It starts others by name for every package: the system's, and not what somebody put before them on PATH.
 */
const makeOnce = `image=$1 half=$2 program=$(command -v "$3" || echo "$3"); shift 3
test ! -e "$image" || exit 0
rm -rf -- "$half" || exit
PATH=/usr/sbin:/usr/bin:/sbin:/bin "$program" "$@" && mv -T -- "$half" "$image" && exit
failed=$?; rm -rf -- "$half"; exit "$failed"`

async function removeOld(folder: string): Promise<void> {
  const before = Date.now() - keptDays * 24 * 3600 * 1000
  for (const name of await readdir(folder)) {
    // mmdebstrap gives a folder the time of a file in Debian's packages, years ago; when it was last changed or touched nobody can set.
    const { ctimeMs } = await stat(join(folder, name))
    if (ctimeMs < before) await rm(join(folder, name), { recursive: true, force: true })
  }
}

async function exists(path: string): Promise<boolean> {
  return await stat(path).then(
    () => true,
    () => false,
  )
}
