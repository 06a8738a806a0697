/**
 * A test double for Proxmox Backup Server, which the real storage plugin, vzdump and `pct restore` can use. It runs in
 * the test's process, so its backups outlive the nodes. VMs cannot be backed up, because that needs Proxmox's QEMU.
 */
import { randomUUID, X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { createServer } from 'node:https'
import { buffer } from 'node:stream/consumers'
import * as assert from 'uvu/assert'
import { runProcessOrThrow } from '../../../../scripts/lib/rehearsal/run-process.ts'
import type { ProxmoxNodes } from '../nodes.ts'
import { Refusal, type BackupAccounts } from './access.ts'
import { datastoreEndpoints, formatTime, listDatastores, type BackupServerState } from './api.ts'
import client from './client.py'

/** The deployer's address in the test's network namespace. */
const address = '198.18.0.2'

export interface BackupServerOptions {
  /** The datastores and namespaces, such as "main" and "main/lab". */
  readonly places: readonly string[]
  readonly accounts: BackupAccounts
  /** 8007 by default. A second server needs another one. */
  readonly port?: number
  /** By default America/Chicago, because a real server need not be in UTC or in the nodes' time zone. */
  readonly timeZone?: string
}

export interface StoredBackup {
  readonly place: string
  /** Such as "ct/110". */
  readonly group: string
  /** Such as "2024-05-01T02:00:00Z". */
  readonly time: string
  readonly owner: string
  /** Of the encryption key. Null if the backup is not encrypted. */
  readonly fingerprint: string | null
}

export interface BackupServer {
  readonly address: string
  /** Of the self-signed certificate. */
  readonly fingerprint: string
  /** A change, such as a new password or role, applies to the next request. */
  readonly accounts: BackupAccounts
  /** Returns the text of a new key file, and the key's fingerprint. */
  createKey(): Promise<{ readonly text: string; readonly fingerprint: string }>
  /** Adds a backup, which can be restored only if it takes its files from the stored backup `content`. */
  seed(backup: StoredBackup, content?: StoredBackup): void
  /** Oldest first. Without `place`, lists every datastore and namespace. */
  list(place?: string): readonly StoredBackup[]
  changeOwner(place: string, group: string, owner: string): void
  /** Refuses connections until `start` is called. The backups remain. */
  stop(): void
  start(): Promise<void>
  /** Needed again after `nodes.reinstall`. */
  installClient(): Promise<void>
}

/** Starts the server, and installs proxmox-backup-client on the nodes. Call `stop` when the test ends. */
export async function startBackupServer(nodes: ProxmoxNodes, options: BackupServerOptions): Promise<BackupServer> {
  const { accounts, port = 8007, timeZone = 'America/Chicago' } = options
  const state: BackupServerState = {
    accounts,
    timeZone,
    places: new Map(options.places.map((place) => [place, new Map()])),
  }
  const tickets = new Map<string, string>()
  const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=pbs -keyout -'
  const pem = await runProcessOrThrow(['openssl', ...request.split(' ')])
  const listener = createServer({ key: pem, cert: pem }, (message, response) => {
    answer(state, tickets, message).then(
      (data) => sendData(response, data),
      (error: unknown) =>
        error instanceof Refusal
          ? response.writeHead(error.status).end(error.message)
          : response.writeHead(500).end(String(error)),
    )
  })
  const findGroups = (place: string) => {
    const groups = state.places.get(place)
    assert.ok(groups, `the backup server has no ${place}`)
    return groups
  }
  const findGroup = (place: string, name: string) => {
    const group = findGroups(place).get(name)
    assert.ok(group, `${place} has no backup group ${name}`)
    return group
  }
  const findFiles = ({ place, group, time }: StoredBackup) => {
    const snapshot = findGroup(place, group).snapshots.find((candidate) => formatTime(candidate.time) === time)
    assert.ok(snapshot, `${place} has no backup ${group}/${time}`)
    return snapshot.files
  }
  const server: BackupServer = {
    address,
    fingerprint: new X509Certificate(pem).fingerprint256.toLowerCase(),
    accounts,
    async createKey() {
      const script = 'cd "$(mktemp -d)"; proxmox-backup-client key create --kdf none key; cat key; rm -r "$PWD"'
      const text = await nodes.sh(nodes.names[0] ?? '', script)
      return { text, fingerprint: (JSON.parse(text) as { fingerprint: string }).fingerprint }
    },
    seed({ place, group: name, time, owner, fingerprint }, content) {
      const group = findGroups(place).get(name) ?? { owner, snapshots: [] }
      assert.is(group.owner, owner, `${name} in ${place} already belongs to ${group.owner}`)
      const config = name.startsWith('vm/') ? 'qemu-server.conf.blob' : 'pct.conf.blob'
      const files = content === undefined ? { [config]: Buffer.from('memory: 64\n') } : findFiles(content)
      group.snapshots.push({
        time: Math.floor(Date.parse(time) / 1000),
        fingerprint,
        files,
        notes: '',
        isProtected: false,
      })
      findGroups(place).set(name, group)
    },
    list: (only) =>
      (only === undefined ? options.places : [only])
        .flatMap((place) =>
          [...findGroups(place)].flatMap(([group, { owner, snapshots }]) =>
            snapshots.map(({ time, fingerprint }) => ({ place, group, time: formatTime(time), owner, fingerprint })),
          ),
        )
        .toSorted((a, b) => Date.parse(a.time) - Date.parse(b.time)),
    changeOwner(place, group, owner) {
      findGroup(place, group).owner = owner
    },
    stop: () => listener.close().closeAllConnections(),
    async start() {
      await once(listener.listen(port, address), 'listening')
    },
    async installClient() {
      for (const node of nodes.names) {
        const script = 'cd /usr/bin; cat >proxmox-backup-client; chmod 755 proxmox-backup-client'
        const { exit, stderr } = await nodes.run(node, script, client.text)
        assert.is(exit, 0, stderr)
      }
    },
  }
  await server.installClient()
  await server.start()
  return server
}

function sendData(response: ServerResponse, data: unknown): void {
  if (Buffer.isBuffer(data)) response.end(data)
  else response.setHeader('Content-Type', 'application/json').end(JSON.stringify({ data: data ?? null }))
}

/** `tickets` maps the tickets that were issued to their users. */
async function answer(
  state: BackupServerState,
  tickets: Map<string, string>,
  message: IncomingMessage,
): Promise<unknown> {
  const { method, url = '', headers } = message
  const body = await buffer(message)
  const [path = '', query] = url.split('?')
  const isForm = headers['content-type'] === 'application/x-www-form-urlencoded'
  const params = new URLSearchParams(isForm ? body.toString() : query)
  const checkPassword = (name: string, password: string | null | undefined) => {
    if (state.accounts[name] === undefined || state.accounts[name].password !== password)
      throw new Refusal('authentication failed', 401)
    return name
  }
  if (path === '/api2/json/access/ticket') {
    const ticket = randomUUID()
    tickets.set(ticket, checkPassword(params.get('username') ?? '', params.get('password')))
    return { ticket, CSRFPreventionToken: 'unused' }
  }
  const [, token = '', secret] = /^PBSAPIToken=([^:]+):(.*)/.exec(headers.authorization ?? '') ?? []
  const account =
    tickets.get(/PBSAuthCookie=([^;]+)/.exec(headers.cookie ?? '')?.[1] ?? '') ?? checkPassword(token, secret)
  if (path === '/api2/json/admin/datastore') return listDatastores(state, account).map((store) => ({ store }))
  const [, datastore = '', name] = /^\/api2\/json\/admin\/datastore\/([^/]+)\/(.+)/.exec(path) ?? []
  const endpoint = datastoreEndpoints[`${method} ${name}`]
  if (endpoint === undefined) throw new Refusal(`${method} ${path} is not implemented by this test double`, 501)
  return endpoint({ state, account, datastore, params, body })
}
