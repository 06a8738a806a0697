/**
 * Chooses the package sources for rehearsal images: this machine's apt sources, adapted to the release that the lab's
 * hosts run.
 */
import { access, readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { defaultDebianRelease, type DebianRelease } from '../../../../renderers/shared/model/lab.ts'
import { compareStringsByCodeUnit } from '../../../../renderers/shared/collections.ts'
import { failed } from '../../failure.ts'
import { debianCodenames } from '../debian-codenames.ts'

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
export async function resolveRehearsalImageAptSources(
  debian: DebianRelease | undefined,
  root = '/',
): Promise<ImageSources> {
  const { isDebian, codename: localSuite } = await readOsRelease(root)
  const suite = debian === undefined && !isDebian ? localSuite : debianCodenames[debian ?? defaultDebianRelease]
  const files = await readSourceFiles(root)
  if (suite === localSuite) return { suite, sources: files.map(({ path }) => path) }
  if (!isDebian) return { suite, sources: await officialDebianSources(suite, root) }
  const lines = files.flatMap(({ path, text }) =>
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
  if (!(await exists(key)))
    throw failed('sandbox-unavailable', 'rehearse', {
      what: `the lab's hosts run Debian (${suite}), but this machine lacks ${key}, which is needed to verify Debian packages`,
      now: 'nothing was built',
      next: 'apt-get install debian-archive-keyring',
    })
  const from = (folder: string, name: string) => `deb [signed-by=${key}] http://deb.debian.org/${folder} ${name} main`
  return [from('debian', suite), from('debian', `${suite}-updates`), from('debian-security', `${suite}-security`)]
}

async function exists(path: string): Promise<boolean> {
  return await access(path).then(
    () => true,
    () => false,
  )
}

function parseSourcesList(text: string): readonly AptSource[] {
  return [...text.matchAll(/^\s*deb\s+(?:\[([^\]]*)\]\s*)?(\S+)\s+(\S+)([^#\n]*)/gm)].map(
    ([, options = '', uri = '', suite = '', components = '']) => ({
      options: splitWords(options),
      uri,
      suite,
      components: splitWords(components),
    }),
  )
}

/** The deb822 fields that have an equivalent option in the one-line format. */
const optionByField: Readonly<Record<string, string>> = { 'signed-by': 'signed-by', trusted: 'trusted' }

function parseDeb822(text: string): readonly AptSource[] {
  const blocks = text.replaceAll(/^#.*\n/gm, '').split(/\n\s*\n/)
  return blocks.flatMap((block) => {
    const fields = new Map(
      [...block.matchAll(/^([A-Za-z-]+):(.*(?:\n[ \t].*)*)/gm)].map(([, name = '', value = '']) => [
        name.toLowerCase(),
        splitWords(value),
      ]),
    )
    const fieldValues = (name: string) => fields.get(name) ?? []
    if (!fieldValues('types').includes('deb') || fieldValues('enabled')[0] === 'no') return []
    const options = Object.entries(optionByField).flatMap(([field, option]) =>
      fieldValues(field).length === 0 ? [] : [`${option}=${fieldValues(field).join(',')}`],
    )
    return fieldValues('uris').flatMap((uri) =>
      fieldValues('suites').map((suite) => ({ options, uri, suite, components: fieldValues('components') })),
    )
  })
}

function splitWords(text: string): readonly string[] {
  return text.split(/\s+/).filter((word) => word !== '')
}

async function readOsRelease(root: string): Promise<{ readonly isDebian: boolean; readonly codename: string }> {
  const text = await readFile(join(root, 'etc/os-release'), 'utf8')
  return { isDebian: /^ID=debian$/m.test(text), codename: /^VERSION_CODENAME=(\S+)$/m.exec(text)?.[1] ?? 'stable' }
}

async function readSourceFiles(root: string): Promise<readonly { readonly path: string; readonly text: string }[]> {
  const folder = join(root, 'etc/apt/sources.list.d')
  const names = await readdir(folder).catch(() => [])
  const paths = [
    join(root, 'etc/apt/sources.list'),
    ...names.toSorted(compareStringsByCodeUnit).map((name) => join(folder, name)),
  ]
  const read = paths
    .filter((path) => /\.(list|sources)$/.test(path))
    .map(async (path) => ({ path, text: await readFile(path, 'utf8').catch(() => null) }))
  return (await Promise.all(read)).flatMap(({ path, text }) => (text === null ? [] : [{ path, text }]))
}
