import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { mayContainSecret, sensitiveFileReason } from '../../scripts/lib/inventory/detect-secrets.ts'

const secret = [
  'auth_pass hunter2',
  '# password = hunter2',
  '#auth_pass: hunter2',
  'password:\n  hunter2',
  'password\nhunter2',
  'Proxy = socks5 10.0.0.1 1080 me hunter2',
  'PrivateKey = abc=',
  '\twpa-psk hunter2',
  ': PSK "hunter2"',
  'pwd=hunter2',
  'passcode: abcd',
  'root:$6$abc$defghijkl:19000:0:99999:7:::',
  'admin:$2y$05$abcdefghijklmnopqrstuv',
  '0 3 * * * root mysqldump -uroot -phunter2 --all-databases',
  '0 3 * * * root sshpass -p hunter2 ssh backup@example.org true',
  '0 3 * * * root curl -u anna:hunter2 https://example.org/',
  'rocommunity hunter2',
  '  stats auth admin:hunter2',
  '  user anna insecure-password hunter2',
]
const plain = [
  'token: 3000',
  'auth_type PASS\nauth_pass 0',
  'Proxy = http 10.0.0.1 3128',
  'net.ipv4.ip_forward = 1',
  'tcp dport 22 accept',
  '# what passes here goes on',
  '# Allow client to pass locale environment variables',
  '# Set this if the token is a secret of yours',
  '  ! pass through',
  'pre-up ip token set ::1 dev eth1',
  '0 3 * * * root cp -p /etc/hosts /srv/backup',
  'ExecStart=/usr/bin/mkdir -p /srv/mysql',
]

test('text that may contain a secret is detected, and harmless text is not', () => {
  for (const text of secret) assert.ok(mayContainSecret(`first\n${text}\nlast\n`), text)
  for (const text of plain) assert.not(mayContainSecret(`first\n${text}\nlast\n`), text)
})

test('a file is sensitive if it may contain a secret or is not world-readable', () => {
  assert.is(
    sensitiveFileReason({ text: 'plain\n', mode: '0600' }, false),
    'it is not world-readable, so it may contain a secret',
  )
  assert.is(
    sensitiveFileReason({ text: 'plain\n', mode: '0640' }, false),
    'it is not world-readable, so it may contain a secret',
  )
  assert.is(sensitiveFileReason({ text: 'pwd=hunter2\n', mode: '0644' }, false), 'line 1 may contain a secret')
  assert.is(sensitiveFileReason({ text: 'plain\n', mode: '0644' }, false), null)
  assert.is(sensitiveFileReason({ text: 'plain\n', mode: '0600' }, true), null, 'the format cannot hold secrets')
  assert.is(sensitiveFileReason({ text: 'pwd=hunter2\n', mode: '0600' }, true), 'line 1 may contain a secret')
})

test.run()
