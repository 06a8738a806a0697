import { mkdirSync, mkdtempSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { copySimulatedHosts, removeSimulatedHosts } from '../../scripts/lib/bench/example-hosts.ts'

test('a copy of a simulated host keeps the recorded owners of its files', () => {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-copy-'))
  const owners = (copy: string) => join(folder, copy, 'a/run/sim/owners')
  const record = (copy: string) => join(owners(copy), String(statSync(join(folder, copy, 'a/slapd.conf')).ino))
  try {
    mkdirSync(owners('from'), { recursive: true })
    writeFileSync(join(folder, 'from/a/slapd.conf'), '')
    writeFileSync(record('from'), 'root:openldap\n')
    copySimulatedHosts(join(folder, 'from'), join(folder, 'to'))
    assert.is(readFileSync(record('to'), 'utf8'), 'root:openldap\n')
    assert.is(readdirSync(owners('to')).length, 1)
  } finally {
    removeSimulatedHosts(folder)
  }
})

test.run()
