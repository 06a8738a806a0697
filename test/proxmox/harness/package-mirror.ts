/** An apt source with Debian's packages, or small ones that a test builds. Hosts reach it only through their gateway. */
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { basename, join } from 'node:path'
import { runProcessOrThrow } from '../../../scripts/lib/rehearsal/run-process.ts'
import { archiveIndexScript } from '../../tools/debian-archive.ts'
import { createScratchFolder, templateVolume, type ProxmoxNodes } from './nodes.ts'

/** The deployer's address in the test's network namespace. */
const address = '198.18.0.2'
export const mirrorUrl = `http://${address}/`
const sourcesList = `deb [trusted=yes] ${mirrorUrl} ./`

export interface PackageMirror {
  /** The package has the program /usr/bin/NAME, which prints the version. `postinst` is its installation script. */
  publish(name: string, version: number, postinst?: string): Promise<void>
  close(): void
}

/**
 * Makes the mirror the only source of the nodes, and of the containers that quorate creates from now on. It serves the
 * packages in the folder `archive`, or else those that are published.
 */
export async function startPackageMirror(nodes: ProxmoxNodes, archive?: string): Promise<PackageMirror> {
  const folder = await createScratchFolder('mirror')
  const server = createServer(({ url = '' }, response) => {
    readFile(join(archive ?? folder, decodeURIComponent(basename(url)))).then(
      (body) => response.end(body),
      () => response.writeHead(404).end(),
    )
  })
  await once(server.listen(80, address), 'listening')
  // quorate picks the newest template.
  const script = `rm -f /etc/apt/sources.list.d/*; echo '${sourcesList}' >/etc/apt/sources.list
    template=$(pvesm path ${templateVolume}); newer=$(echo "\${template%.zst}" | sed s/_99/_100/)
    zstdcat "$template" | tar --delete ./etc/apt/sources.list >"$newer"
    tar --append --file "$newer" -C / ./etc/apt/sources.list; zstd -q1 --rm "$newer"`
  for (const node of nodes.names) await nodes.sh(node, script)
  return {
    async publish(name, version, postinst = 'true') {
      const tree = await createScratchFolder(name)
      for (const path of ['DEBIAN', 'usr/bin']) mkdirSync(join(tree, path), { recursive: true })
      const control = `Package: ${name}\nVersion: ${version}\nArchitecture: all\nMaintainer: test\nDescription: ${name}\n`
      writeFileSync(join(tree, 'DEBIAN/control'), control)
      writeFileSync(join(tree, 'DEBIAN/postinst'), `#!/bin/sh\n${postinst}\n`, { mode: 0o755 })
      writeFileSync(join(tree, 'usr/bin', name), `#!/bin/sh\necho ${version}\n`, { mode: 0o755 })
      const build = `chmod 755 "$1"; dpkg-deb --build "$1" .; ${archiveIndexScript}`
      await runProcessOrThrow(['env', `--chdir=${folder}`, 'sh', '-ec', build, 'sh', tree])
    },
    close: () => server.close().closeAllConnections(),
  }
}
