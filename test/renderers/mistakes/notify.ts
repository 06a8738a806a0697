import { patchService } from '../small-lab-patches.ts'
import { example } from './labs.ts'
import type { Mistake } from './mistake.ts'
import { labKeys, slackUrl, target, webhook } from './patches.ts'

const mail = (keys: string) => target(`email: { to: [a@example.org], from: b@example.org, ${keys} }`)

export const notifyMistakes: readonly Mistake[] = [
  ['warning nobody-is-told', [target('heartbeat: {}')], 'add a target', labKeys('notify: { chat: { slack: {} } }')],
  ['error notify-ca', [example, mail('server: mx:25, caFile: ca.pem')], /does not exist/],
  ['warning notify-inside-lab', [example, mail('server: dns1:25')], /is on dns1/],
  [
    'warning notify-inside-lab',
    [webhook("url: 'https://10.9.0.20'")],
    'outside the lab',
    labKeys('notify: { chat: { slack: {} } }'),
  ],
  ['error notify-plain-password', [example, mail('server: mx:25, user: a, starttls: false')], /unencrypted/],
  [
    'error notify-plain-password',
    [mail("server: 'mail.example.org:587', user: me, starttls: false")],
    'remove "starttls" or "user"',
    mail('starttls: null'),
    mail('user: null'),
  ],
  ['warning notify-plain-token', [example, webhook('url: http://a.example/, token: true')], /unencrypted/],
  [
    'warning notify-plain-token',
    [webhook("url: 'http://alerts.example.org', token: true")],
    'https://',
    webhook("url: 'https://alerts.example.org'"),
  ],
  ['error notify-port', [example, mail('server: mx:99999')], /not a port/],
  ['error notify-url', [example, webhook('token: true')], /has no URL/],
  [
    'error notify-url',
    [target("webhook: { url: 'https://a.example.org/', secretUrl: true }")],
    'remove one of them',
    target('webhook: { url: null }'),
    target('webhook: { secretUrl: null }'),
  ],
  [
    'error secret-in-url',
    [target("webhook: { url: 'https://me:pw@a.example.org/' }")],
    'remove "url"',
    target('webhook: { url: null, secretUrl: true }'),
  ],
  [
    'acceptable secret-in-url',
    [webhook(`url: '${slackUrl}'`)],
    'slack: {}',
    target('webhook: null, slack: {}'),
    webhook('url: null, secretUrl: true'),
  ],
  [
    'error unknown-service',
    [patchService('notify', 'ops: { slack: {} }')],
    'remove this file',
    ['services/notify.yaml: null', target('slack: {}')],
  ],
]
