/** The nodes' alerts and Alertmanager's, with a real mail server on port 465. */
import { execFileSync, spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { withTempFolder } from '../../tools/folders.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'
import { renderEdited, type LabEdit } from '../../twin/edited-lab.ts'
import { withFilledFiles } from '../filled-files.ts'
import { daemonSkipReason, inNamespace } from './namespace.ts'

const hasMailServer = spawnSync('/usr/bin/python3', ['-c', 'import aiosmtpd']).status === 0
const daemonTest = testUnlessSkipped(
  hasMailServer ? daemonSkipReason('ip', 'openssl', 'prometheus-alertmanager') : 'python3-aiosmtpd not installed',
  test,
)

const notify = `
notify:
  admin: { email: { to: [admin@example.com], from: lab@example.com, server: '127.0.0.1:465', caFile: ca.pem } }
  hook: { webhook: { url: 'http://127.0.0.1:8080/' } }
platform: `
const backups =
  'version: 9\nstorage: { safe: { dir: /mnt/safe, shared: true, content: [backup] } }\nbackups: { storage: safe }\n'

/** Runs the script in a namespace. $1 has the rendered files, and $2 the mail server's certificate and key. */
async function runWithLab(script: string, use: (stdout: string) => void): Promise<void> {
  await withTempFolder(async (tls) => {
    const request =
      'req -x509 -newkey ed25519 -nodes -keyout key.pem -out cert.pem -subj /CN=mail -addext subjectAltName=IP:127.0.0.1'
    execFileSync('openssl', request.split(' '), { cwd: tls, stdio: 'ignore' })
    const edits: readonly LabEdit[] = [
      ['lab.yaml', '\nplatform: ', notify],
      ['files/ca.pem', null, readFileSync(join(tls, 'cert.pem'), 'utf8')],
      ['services/proxmox.yaml', null, backups],
      ['services/prometheus.yaml', null, 'network: services\nservers: [pve1]\nexporters: [nodes]\n'],
      ['guests/dns1.yaml', 'vmid:', 'backup: daily\nvmid:'],
    ]
    await withFilledFiles((await renderEdited('scripts/demo/lab', edits)).lab, (folder) => {
      const { status, stdout, stderr } = inNamespace(`ip link set lo up\n${script}`, folder, tls, import.meta.dirname)
      assert.is(status, 0, stderr)
      assert.not.match(stderr, 'Traceback')
      use(stdout)
      return Promise.resolve()
    })
  })
}

daemonTest('each event and each recovery reaches every target once, whichever node sends it', async () => {
  await runWithLab('/usr/bin/python3 -B "$3/notify-scenario.py" "$1" "$2"', (stdout) =>
    assert.equal(JSON.parse(stdout), [
      { target: 'admin', kind: 'email', sent: true, reply: '250 OK' },
      { target: 'hook', kind: 'webhook', sent: true, reply: '200 OK' },
    ]),
  )
})

daemonTest("Alertmanager sends to the lab's mail server on port 465", async () => {
  const script = `cd "$2"
sed "s|/etc/prometheus|$1/pve1&|g; s/^  group_by/  group_wait: 0s\\n&/" "$1/pve1/etc/prometheus/alertmanager.yml" >config.yml
/usr/bin/python3 -u -m aiosmtpd -n -l 127.0.0.1:465 --smtpscert cert.pem --smtpskey key.pem >mail &
prometheus-alertmanager --config.file config.yml --storage.path data --cluster.listen-address= &
for _ in $(seq 40); do
  amtool --alertmanager.url http://127.0.0.1:9093 alert add alertname=DiskFull || true
  ! grep ^Subject: mail || break
  sleep 1
done`
  await runWithLab(script, (stdout) => assert.match(stdout, /FIRING.*DiskFull/))
})

test.run()
