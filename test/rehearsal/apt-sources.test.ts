/** Tests which APT sources rehearsal hosts use, on machines that run different distributions. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { FailureError } from '../../scripts/lib/failure.ts'
import { resolveImageSources } from '../../scripts/lib/rehearsal/machines/image.ts'
import { withTempFolder } from '../tools/folders.ts'

const debian = 'PRETTY_NAME="Debian GNU/Linux 12 (bookworm)"\nVERSION_CODENAME=bookworm\nID=debian\n'
const ubuntu = 'ID=ubuntu\nID_LIKE=debian\nVERSION_CODENAME=noble\n'
const key = 'usr/share/keyrings/debian-archive-keyring.gpg'

async function on(
  files: Readonly<Record<string, string>>,
  release: Parameters<typeof resolveImageSources>[0],
  run: (found: Awaited<ReturnType<typeof resolveImageSources>>, root: string) => void,
): Promise<void> {
  await withTempFolder(async (root) => {
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(root, path)), { recursive: true })
      writeFileSync(join(root, path), text)
    }
    run(await resolveImageSources(release, root), root)
  })
}

const machine = {
  'etc/os-release': debian,
  'etc/apt/sources.list': `# deb http://old.example/debian bookworm main
deb [signed-by=/${key} arch=amd64] http://mirror.example/debian bookworm main contrib # near
deb http://mirror.example/debian bookworm-backports main
deb-src http://mirror.example/debian bookworm main
deb https://docker.example/linux/debian bookworm stable
`,
  'etc/apt/sources.list.d/more.sources': `Types: deb
# a note
URIs: http://mirror.example/debian-security
Suites: bookworm-security
Components: main
Signed-By: /${key}

Types: deb
URIs: http://pve.example/debian
Suites: bookworm
Components: main
Signed-By: /usr/share/keyrings/proxmox.gpg

Enabled: no
Types: deb
URIs: http://off.example/debian
Suites: bookworm
Components: main
`,
}

test("hosts with this machine's Debian release use all of its APT sources", () =>
  on(machine, 12, (found, root) =>
    assert.equal(found, {
      suite: 'bookworm',
      sources: ['etc/apt/sources.list', 'etc/apt/sources.list.d/more.sources'].map((path) => join(root, path)),
    }),
  ))

test('another release uses the same Debian mirror, and no third-party source', () =>
  on(machine, 13, (found) =>
    assert.equal(found, {
      suite: 'trixie',
      sources: [
        `deb [signed-by=/${key} arch=amd64] http://mirror.example/debian trixie main contrib`,
        `deb [signed-by=/${key}] http://mirror.example/debian-security trixie-security main`,
      ],
    }),
  ))

test('a lab without a Debian release gets Debian 12, even on a machine with 13', () =>
  on(
    {
      'etc/os-release': debian.replaceAll('bookworm', 'trixie'),
      'etc/apt/sources.list': 'deb http://a.example/debian trixie main\n',
    },
    undefined,
    (found) => assert.equal(found, { suite: 'bookworm', sources: ['deb http://a.example/debian bookworm main'] }),
  ))

test("on Ubuntu, a lab without a release uses Ubuntu's packages, and one with a release uses Debian's", async () => {
  const files = { 'etc/os-release': ubuntu, 'etc/apt/sources.list': 'deb http://u.example/ubuntu noble main\n' }
  await on(files, undefined, ({ suite }) => assert.is(suite, 'noble'))
  await on({ ...files, [key]: '' }, 13, (found, root) => {
    assert.is(found.suite, 'trixie')
    assert.is(found.sources[0], `deb [signed-by=${join(root, key)}] http://deb.debian.org/debian trixie main`)
    assert.is(found.sources.length, 3)
  })
  const refused = await on(files, 13, () => assert.unreachable('there is no key')).catch((error: unknown) => error)
  assert.instance(refused, FailureError)
  assert.match((refused as FailureError).failure.next, 'apt-get install debian-archive-keyring')
})

test.run()
