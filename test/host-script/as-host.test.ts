/** Makes a machine look like a host when something is mounted in /etc, as it is in every container. */
import { spawnSync } from 'node:child_process'
import { mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { userInfo } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { createMemoryFolder } from '../memory-folder.ts'

const script = fileURLToPath(new URL('../../scripts/lib/deploy/as-host.sh', import.meta.url))
const title = 'as-host.sh shows a host’s files at their real paths, on top of this machine’s files'

if (userInfo().uid !== 0) test.skip(`${title} (only root can mount)`, () => {})
else
  test(title, () => {
    const folder = createMemoryFolder('quorate-as-host-')
    try {
      mkdirSync(join(folder, 'files/etc/motd.d'), { recursive: true })
      writeFileSync(join(folder, 'files/etc/motd.d/banner'), 'hello\n')
      writeFileSync(join(folder, 'interfaces'), 'lan0 veth 192.0.2.1/24\n')
      const memory = 'stat\t-c\t%d\t/dev/shm\n'
      writeFileSync(
        join(folder, 'commands'),
        `cat\t/etc/motd.d/banner\t/etc/debian_version\ngrep\t-c\t.\t/etc/hosts\n${memory}`,
      )
      const inside = `mount --bind /etc/hosts /etc/hosts && exec unshare -rnmp --fork --mount-proc --kill-child /bin/sh '${script}' '${folder}' 10`
      const { status, stderr } = spawnSync('unshare', ['--mount', '/bin/sh', '-c', inside], { encoding: 'utf8' })
      assert.is(status, 0, stderr)
      const read = (name: string) => readFileSync(join(folder, name), 'utf8')
      assert.equal([read('1.exit'), read('2.exit')], ['0\n', '0\n'], read('1.err'))
      assert.is(read('3.exit'), '0\n')
      assert.is.not(Number(read('3.out')), statSync('/dev/shm').dev, 'it has its own /dev/shm')
      assert.is(read('1.out'), `hello\n${readFileSync('/etc/debian_version', 'utf8')}`)
    } finally {
      rmSync(folder, { recursive: true, force: true })
    }
  })

test.run()
