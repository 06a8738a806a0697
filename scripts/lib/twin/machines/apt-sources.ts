/** Where the packages of a twin's machines come from: the sources that this machine's own apt has, for the release that the lab's hosts run. */
import { access, readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { unsaidRelease, type Release } from '../../../../renderers/shared/model/lab.ts'
import { byCodeUnits } from '../../bundle/canonical.ts'
import { FailureError } from '../../failure.ts'

export interface AptSources {
  /** "trixie". */
  readonly suite: string
  /** As mmdebstrap takes them: paths of files, or lines of sources.list(5). */
  readonly sources: readonly string[]
}

const codenames: Readonly<Record<Release, string>> = { 12: 'bookworm', 13: 'trixie' }

/** Debian 12's key signs the archive of 13 as well. */
const keyring = 'usr/share/keyrings/debian-archive-keyring.gpg'

/**
 * `debian`: what the lab says; where it says nothing, a machine with Ubuntu has Ubuntu's own packages. `root`: this machine's "/".
 * Throws a FailureError where nothing here knows Debian's archive by its key.
 */
export async function aptSources(debian: Release | undefined, root = '/'): Promise<AptSources> {
  const { isDebian, codename: own } = await system(root)
  const suite = debian === undefined && !isDebian ? own : codenames[debian ?? unsaidRelease]
  const files = await sourceFiles(root)
  if (suite === own) return { suite, sources: files.map(({ path }) => path) }
  if (!isDebian) return { suite, sources: await debiansOwn(suite, root) }
  const lines = files.flatMap(({ path, text }) => (path.endsWith('.sources') ? stanzas(text) : oneLiners(text)))
  const moved = lines.flatMap((line) => elsewhere(line, own, suite))
  return { suite, sources: moved.length > 0 ? moved : await debiansOwn(suite, root) }
}

interface Source {
  /** Words between the brackets. */
  readonly options: readonly string[]
  readonly uri: string
  readonly suite: string
  readonly components: readonly string[]
}

/** The same of another release; nothing for what is not Debian's own: others name their releases as they like, and may have none. */
function elsewhere({ options, uri, suite, components }: Source, from: string, to: string): readonly string[] {
  const part = suite.slice(from.length)
  const isDebians =
    suite.startsWith(from) &&
    ['', '-updates', '-security'].includes(part) &&
    components.includes('main') &&
    !options.some((option) => option.startsWith('signed-by=') && !option.includes('debian-archive'))
  if (!isDebians) return []
  const bracketed = options.length === 0 ? [] : [`[${options.join(' ')}]`]
  return [['deb', ...bracketed, uri, `${to}${part}`, ...components].join(' ')]
}

/** For a machine whose apt knows no Debian. */
async function debiansOwn(suite: string, root: string): Promise<readonly string[]> {
  const key = join(root, keyring)
  if (!(await isThere(key))) throw noKey(suite, key)
  const from = (folder: string, name: string) => `deb [signed-by=${key}] http://deb.debian.org/${folder} ${name} main`
  return [from('debian', suite), from('debian', `${suite}-updates`), from('debian-security', `${suite}-security`)]
}

async function isThere(path: string): Promise<boolean> {
  return await access(path).then(
    () => true,
    () => false,
  )
}

function oneLiners(text: string): readonly Source[] {
  return [...text.matchAll(/^\s*deb\s+(?:\[([^\]]*)\]\s*)?(\S+)\s+(\S+)([^#\n]*)/gm)].map(
    ([, options = '', uri = '', suite = '', components = '']) => ({
      options: words(options),
      uri,
      suite,
      components: words(components),
    }),
  )
}

/** Options that a line can say too: deb822 writes them as fields. */
const asOptions: Readonly<Record<string, string>> = { 'signed-by': 'signed-by', trusted: 'trusted' }

function stanzas(text: string): readonly Source[] {
  const blocks = text.replaceAll(/^#.*\n/gm, '').split(/\n\s*\n/)
  return blocks.flatMap((block) => {
    const fields = new Map(
      [...block.matchAll(/^([A-Za-z-]+):(.*(?:\n[ \t].*)*)/gm)].map(([, name = '', value = '']) => [
        name.toLowerCase(),
        words(value),
      ]),
    )
    const of = (name: string) => fields.get(name) ?? []
    if (!of('types').includes('deb') || of('enabled')[0] === 'no') return []
    const options = Object.entries(asOptions).flatMap(([field, option]) =>
      of(field).length === 0 ? [] : [`${option}=${of(field).join(',')}`],
    )
    return of('uris').flatMap((uri) =>
      of('suites').map((suite) => ({ options, uri, suite, components: of('components') })),
    )
  })
}

function words(text: string): readonly string[] {
  return text.split(/\s+/).filter((word) => word !== '')
}

async function system(root: string): Promise<{ readonly isDebian: boolean; readonly codename: string }> {
  const text = await readFile(join(root, 'etc/os-release'), 'utf8')
  return { isDebian: /^ID=debian$/m.test(text), codename: /^VERSION_CODENAME=(\S+)$/m.exec(text)?.[1] ?? 'stable' }
}

async function sourceFiles(root: string): Promise<readonly { readonly path: string; readonly text: string }[]> {
  const folder = join(root, 'etc/apt/sources.list.d')
  const names = await readdir(folder).catch(() => [])
  const paths = [join(root, 'etc/apt/sources.list'), ...names.toSorted(byCodeUnits).map((name) => join(folder, name))]
  const read = paths
    .filter((path) => /\.(list|sources)$/.test(path))
    .map(async (path) => ({ path, text: await readFile(path, 'utf8').catch(() => null) }))
  return (await Promise.all(read)).flatMap(({ path, text }) => (text === null ? [] : [{ path, text }]))
}

function noKey(suite: string, key: string): FailureError {
  return new FailureError(
    {
      code: 'sandbox-unavailable',
      what: `the lab's hosts run Debian (${suite}), and this machine has no ${key} to verify Debian's packages with`,
      where: 'rehearse',
      now: 'nothing was built',
      next: 'apt-get install debian-archive-keyring',
    },
    4,
  )
}
