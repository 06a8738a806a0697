/** The nodes' alerts and Alertmanager's, with a real mail server and a webhook. */
import { spawnSync } from 'node:child_process'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { withTempFolder } from '../../tools/folders.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'
import { renderEdited, type LabEdit } from '../../rehearsal/edited-lab.ts'
import { daemonSkipReason, inNamespace } from '../daemons/namespace.ts'
import { withFilledFiles } from '../filled-files.ts'
import { prepareReceivers } from './receivers.ts'

const hasMailServer = spawnSync('/usr/bin/python3', ['-c', 'import aiosmtpd']).status === 0
const daemonTest = testUnlessSkipped(
  hasMailServer ? daemonSkipReason('ip', 'openssl', 'prometheus-alertmanager') : 'python3-aiosmtpd not installed',
  test,
)

function mail(port: number, more: object = { caFile: 'ca.pem' }) {
  return { email: { to: ['admin@example.com'], from: 'lab@example.com', server: `127.0.0.1:${port}`, ...more } }
}

const login = { user: 'lab', caFile: 'ca.pem' }
const url = 'http://127.0.0.1:8080/'

/** Runs the script in a namespace. $1 has the rendered files, $2 is the receivers' folder, and $3 this folder. */
function runWithTargets(targets: object, script: string, edits: readonly LabEdit[] = []) {
  return withTempFolder(async (scratch) => {
    const receivers = prepareReceivers(scratch, '127.0.0.1')
    const { lab } = await renderEdited('docs/examples/demo', [
      ['lab.yaml', '\nplatform: ', `\nnotify: ${JSON.stringify(targets)}\nplatform: `],
      ['files/ca.pem', null, receivers.certificate],
      ...edits,
    ])
    let output = ''
    await withFilledFiles(lab, (folder) => {
      const start = `ip link set lo up\n${receivers.start}\ncd "$1/pve1/etc/quorate/notify"; export QUORATE_ROOT=$1/pve1`
      const { status, stdout, stderr } = inNamespace(`${start}\n${script}`, folder, scratch, import.meta.dirname)
      assert.is(status, 0, stderr)
      assert.not.match(stderr, 'Traceback')
      output = stdout
      return Promise.resolve()
    })
    return { output, received: receivers.read().toSorted((a, b) => a.port - b.port) }
  })
}

daemonTest('each event and each recovery reaches every target once, whichever node sends it', async () => {
  const storage =
    'tank: { zfspool: rpool/data, content: [rootdir] }, safe: { dir: /mnt/safe, shared: true, content: [backup] }'
  const targets = { admin: mail(465), hook: { webhook: { url, token: true } } }
  const { output } = await runWithTargets(targets, '/usr/bin/python3 -B "$3/events.py" "$1" "$2"', [
    [
      'services/proxmox.yaml',
      null,
      `version: 9\nstorage: { ${storage} }\nbackups: { storage: safe }\ncertificate: web\n`,
    ],
    [
      'services/acme.yaml',
      null,
      'email: a@example.com\nagreeToTerms: true\ndns: { main: { cloudflare: {} } }\ncertificates: { web: { names: [pve.example.com], dns: main } }\n',
    ],
    ['guests/dns1.yaml', 'vmid:', 'survives: { node: 15m }\nbackup: daily\nvmid:'],
  ])
  assert.equal(JSON.parse(output), [
    { target: 'admin', kind: 'email', sent: true, reply: '250 OK' },
    { target: 'hook', kind: 'webhook', sent: true, reply: '200 OK' },
  ])
})

daemonTest('text and passwords arrive unchanged, and cannot add a header or end the message', async () => {
  const summaries = ['Grüße "☃" \\ {{ x }}', 'a\r\nBcc: b@example.com', '=?utf-8?b?QQ==?=', 'long '.repeat(40).trim()]
  const script = `echo 'pä ss"word' >secrets/tls.password
/usr/bin/python3 -B <<'END'
import os, node, outbox
here = node.Node(os.environ["QUORATE_ROOT"])
for summary in ${JSON.stringify(summaries)}:
    message = outbox.create_message(here, "1", "firing", "test", summary, {"node": "pve1", "time": 0, "text": summary[:5] + "\\n.\\nQUIT"})
    list(outbox.send_all(here, {name: [(message, target.get("to", [""]))] for name, target in here.settings["targets"].items()}))
END`
  const targets = {
    plain: mail(25),
    tls: mail(465, login),
    starttls: mail(587, login),
    hook: { webhook: { url, token: true } },
  }
  const { received } = await runWithTargets(targets, script)
  const logins = { 25: null, 465: 'lab pä ss"word', 587: 'lab a line', 8080: 'Bearer a line' }
  assert.equal(
    received.map((each) => [each.port, each.login, each.title]),
    Object.entries(logins).flatMap(([port, user]) =>
      summaries.map((summary) => [Number(port), user, `[example] ${summary.replace('\r\n', ' ')}`]),
    ),
  )
  for (const { text } of received) assert.match(text, '\n.\nQUIT\n\nLab example')
  assert.is(received.filter(({ text }) => text.startsWith('Grüße')).length, 4)
})

daemonTest('a password needs a verified TLS connection, and a refusal shows no secret', async () => {
  const targets = {
    password: mail(587, login),
    token: { webhook: { url, token: true } },
    unencrypted: mail(25, login),
    unverified: mail(465, { user: 'lab' }),
    url: { webhook: { secretUrl: true } },
  }
  const script = `echo wrong-secret | tee secrets/password.password >secrets/token.token
echo '${url}wrong-path?key=wrong-key' >secrets/url.url
/usr/bin/python3 -B main.py test`
  const { output, received } = await runWithTargets(targets, script)
  assert.equal(received, [])
  assert.not.match(output, /wrong|"sent": true/)
  assert.match(output, /535 \*\*\* is not valid.*403 .*Bearer \*\*\*.*STARTTLS.*CERTIFICATE_VERIFY_FAILED.*403 /)
})

const ownReceiver = `alertmanager: ${JSON.stringify(mail(465, { user: 'own' }))}\n`

for (const [title, receiver, logins] of [
  ["the lab's targets", '', ['465 lab a line', '8080 Bearer a line']],
  ['its own mail server', ownReceiver, ['465 own a line']],
] as const)
  daemonTest(`Alertmanager logs in to ${title}, with TLS on port 465`, async () => {
    const script = `cd "$2"
sed "s|/etc/prometheus|$1/pve1&|g; s/^  group_by/  group_wait: 0s\\n&/" "$1/pve1/etc/prometheus/alertmanager.yml" >config.yml
${receiver === '' ? '' : 'export SSL_CERT_FILE=cert.pem'}
prometheus-alertmanager --config.file config.yml --storage.path data --cluster.listen-address= &
until amtool --alertmanager.url http://127.0.0.1:9093 alert add alertname=DiskFull; do sleep 0.5; done
until [ "$(wc -l <received)" -ge ${logins.length} ]; do sleep 0.2; done`
    const prometheus = `network: services\nservers: [pve1]\nexporters: [nodes]\n${receiver}`
    const { received } = await runWithTargets(
      { admin: mail(465, login), hook: { webhook: { url, token: true } } },
      script,
      [['services/prometheus.yaml', null, prometheus]],
    )
    assert.equal(
      received.map((each) => `${each.port} ${each.login}`),
      logins,
    )
    assert.match(received[0]?.title ?? '', /FIRING.*DiskFull/)
  })

test.run()
