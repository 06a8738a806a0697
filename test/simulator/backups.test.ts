/** Checks the retention and the durability of simulated backups against pve-manager 9.2.11 and pve-storage 9.1.7. */
import { spawnSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { simulatedProgramsFolder } from '../../scripts/lib/simulator/lab.ts'
import { createMemoryFolder } from '../memory-folder.ts'

const setUp = String.raw`mkdir -p etc/pve/nodes/n1/lxc run/backups run/protected; echo n1 >etc/hostname
  echo 'hostname: wiki' >etc/pve/nodes/n1/lxc/110.conf
  printf 'dir: safe\n\tpath /mnt/safe\n' >etc/pve/storage.cfg
  for day in 2020_01_31 2020_02_03 2020_02_10 2020_02_11; do : >run/backups/safe.vzdump-lxc-110-$day-01_00_00.tar.zst; done
  old() { ls run/backups | sed -n 's/.*-2020_\(.._..\)-.*/\1/p' | xargs; }
  retain() { printf '\tprune-backups %s\n' "$1" >>etc/pve/storage.cfg; }`

/** Runs the script on a node whose container has four old backups. Returns the last line of its output. */
function run(script: string): string {
  const folder = createMemoryFolder('quorate-backups-')
  const root = join(folder, 'n1')
  const env = { PATH: `${simulatedProgramsFolder}:/usr/bin:/bin`, QUORATE_ROOT: root }
  try {
    const whole = `exec 2>&1; mkdir "$QUORATE_ROOT"; cd "$QUORATE_ROOT"\n${setUp}\n${script}`
    return spawnSync('/bin/sh', ['-c', whole], { env, encoding: 'utf8' }).stdout.trimEnd().split('\n').at(-1) ?? ''
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

test('vzdump prunes by its option, else by the storage, else by the node, and otherwise keeps everything', () => {
  const backUp = 'vzdump 110 --storage safe'
  const onNode = "echo 'maxfiles: 4' >etc/vzdump.conf"
  assert.is(run(`${backUp}; old`), '01_31 02_03 02_10 02_11')
  assert.is(run(`${onNode}; ${backUp}; old`), '02_03 02_10 02_11')
  assert.is(run(`${onNode}; retain keep-last=2; ${backUp}; old`), '02_11')
  assert.is(run(`retain keep-last=2; ${backUp} --prune-backups keep-daily=2,keep-weekly=1; old`), '02_03 02_11')
})

test('if vzdump may not prune, it treats the retention as a maximum', () => {
  const backUp = 'retain keep-daily=3,keep-weekly=1; vzdump 110 --storage safe --remove 0'
  assert.match(run(`${backUp} | grep ERROR`), 'There is a max backup limit of 4')
  assert.match(run(`${backUp} --prune-backups keep-all=1`), 'Finished Backup')
})

test('a backup job prunes the backups of its guests, except those that are protected', () => {
  const job = (vmid: number) =>
    String.raw`printf 'vzdump: a\n\tvmid ${vmid}\n\tstorage safe\n\tprune-backups keep-last=1\n' >etc/pve/jobs.cfg`
  const protect = ': >run/protected/safe.vzdump-lxc-110-2020_02_03-01_00_00.tar.zst'
  assert.is(run(`${job(110)}; ${protect}; sim-backup-jobs; old`), '02_03')
  assert.is(run(`${job(1100)}; sim-backup-jobs; old`), '01_31 02_03 02_10 02_11')
})

test('a power cut loses what was not synced of a backup', () => {
  const survive = (synced: string) =>
    run(`rm run/backups/*; vzdump 110 --storage safe; volume=safe:backup/$(ls run/backups | cut -d . -f 2-)
      pvesh set /nodes/n1/storage/safe/content/$volume --protected 1; file=$(pvesm path $volume)
      sync ${synced}; sim-power-cut; echo - $(zstd -t $file 2>/dev/null && echo whole) $(ls run/protected | wc -l)`)
  assert.is(survive('$file $file.protected ${file%/*}'), '- whole 1')
  assert.is(survive('$file.protected ${file%/*}'), '- 1')
  assert.is(survive('$file ${file%/*}'), '- whole 0')
  assert.is(survive('$file $file.protected'), '- 0')
})

test.run()
