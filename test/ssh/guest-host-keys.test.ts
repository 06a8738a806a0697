/** The script that reads a container's host keys, with a test double that prints what the real pct prints. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import script from '../../scripts/lib/ssh/guest-host-keys.sh'
import { suiteWithFolder } from '../tools/folders.ts'

const test = suiteWithFolder("a container's host keys")

/** Every command of Proxmox VE prints this while user.cfg has a permission for a user who does not exist. */
const warning = `echo "user config - ignore invalid acl member 'anna@people'" >&2`

function readKeys(folder: string, pct: string) {
  mkdirSync(join(folder, 'etc/pve/nodes/pve1/lxc'), { recursive: true })
  writeFileSync(join(folder, 'etc/pve/nodes/pve1/lxc/110.conf'), '')
  writeFileSync(join(folder, 'etc/hostname'), 'pve1\n')
  writeFileSync(join(folder, 'pct'), `#!/bin/sh\n${pct}\n`, { mode: 0o755 })
  const env = { QUORATE_ROOT: folder, PATH: `${folder}:/usr/bin:/bin` }
  return execFileSync('/bin/sh', { input: `${script.text}\nprint_host_keys pct 110\n`, env, encoding: 'utf8' })
}

test('the keys are read although pct prints a warning first', ({ folder }) => {
  const keys = readKeys(folder, `${warning}; echo ecdsa-sha2-nistp256 AAAA; echo ssh-ed25519 BBBB`)
  assert.is(keys, 'key ecdsa-sha2-nistp256 AAAA\nkey ssh-ed25519 BBBB\n')
})

test('warnings do not hide the reason why there are no keys', ({ folder }) => {
  const pct = `${`${warning}; `.repeat(5)} echo "container '110' not running!" >&2; exit 255`
  assert.match(readKeys(folder, pct), /^silent .*container '110' not running!\n$/)
})

test.run()
