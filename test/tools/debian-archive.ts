/** Real Debian packages as a local apt source, for machines that have no route to a mirror. */
import { existsSync } from 'node:fs'
import { chmod, mkdir, mkdtemp, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { DebianRelease } from '../../renderers/shared/model/lab.ts'
import { canonicalJson, sha256 } from '../../scripts/lib/bundle/canonical.ts'
import { resolveImageSources } from '../../scripts/lib/rehearsal/machines/image.ts'
import { runProcessOrThrow } from '../../scripts/lib/rehearsal/run-process.ts'

const cacheFolder = '/var/cache/quorate/archives'

/** Writes the index of the packages in the current folder. */
export const archiveIndexScript: string = String.raw`for deb in *.deb; do
  dpkg-deb --field "$deb"
  printf 'Filename: ./%s\nSize: %s\nSHA256: %s\n\n' "$deb" "$(stat -c %s "$deb")" "$(sha256sum <"$deb" | cut -d' ' -f1)"
done >Packages`

/** apt stores an epoch as "%3a" in a file name, which a web server would decode. */
const copyScript =
  'for deb in "$1"/var/cache/apt/archives/*.deb; do cp "$deb" "$ARCHIVE/$(basename "$deb" | tr % _)"; done'

/**
 * Returns a cached folder with these packages, all their dependencies and an index. The first call downloads them, so
 * it must run outside the test's network namespace.
 */
export async function ensureDebianArchive(packages: readonly string[], debian: DebianRelease = 13): Promise<string> {
  const { suite, sources } = await resolveImageSources(debian)
  const archive = join(cacheFolder, sha256(canonicalJson([suite, process.arch, packages.toSorted()])).slice(0, 16))
  if (existsSync(archive)) return archive
  await mkdir(cacheFolder, { recursive: true })
  const partial = await mkdtemp(`${archive}.`)
  try {
    const options = ['--quiet', '--variant=extract', `--include=${packages.join(',')}`, `--extract-hook=${copyScript}`]
    await runProcessOrThrow(['env', `ARCHIVE=${partial}`, 'mmdebstrap', ...options, suite, '/dev/null', ...sources])
    await runProcessOrThrow(['env', `--chdir=${partial}`, 'sh', '-c', archiveIndexScript])
    await chmod(partial, 0o755)
    if (!existsSync(archive)) await rename(partial, archive)
    return archive
  } finally {
    await rm(partial, { recursive: true, force: true })
  }
}

/** A script for a machine that has the archive at `folder`. Makes it the only apt source. */
export function useOnlyArchiveScript(folder: string): string {
  return `rm -f /etc/apt/sources.list.d/*; echo 'deb [trusted=yes] file:${folder} ./' >/etc/apt/sources.list`
}
