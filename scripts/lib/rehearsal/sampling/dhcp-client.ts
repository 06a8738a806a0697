/**
 * A minimal DHCP client (RFC 2131) for rehearsals. It acquires a lease and then requests the same address repeatedly.
 */
import { createSocket } from 'node:dgram'

/** A leased address and the server that granted it. */
export interface DhcpLease {
  readonly address: string
  readonly server: string
}

export interface DhcpClient {
  /** Acquires a lease as a booting guest does. Resolves to null if no server offers or grants one within `ms`. */
  acquire(ms: number): Promise<DhcpLease | null>
  /**
   * Requests the address again as a rebooted guest does (INIT-REBOOT). Resolves to true if it is granted within `ms`.
   */
  renew(lease: DhcpLease, ms: number): Promise<boolean>
  close(): void
}

type DhcpOption = readonly [code: number, value: Buffer]

const messageTypes = { discover: 1, offer: 2, request: 3, acknowledge: 5 } as const

/**
 * Binds port 68. The namespace must route broadcasts to the network under test. `mac` is the client's hardware address,
 * such as "02:71:75:6f:72:01".
 */
export async function createDhcpClient(mac: string): Promise<DhcpClient> {
  const socket = createSocket({ type: 'udp4', reuseAddr: true })
  await new Promise<void>((resolve, reject) => {
    socket.once('error', reject)
    socket.bind(68, () => resolve())
  })
  socket.setBroadcast(true)
  let transaction = Math.floor(performance.now()) & 0xffff
  const pending = new Map<number, (message: DhcpMessage) => void>()
  socket.on('message', (packet) => {
    const message = parseMessage(packet)
    if (message !== null) pending.get(message.transaction)?.(message)
  })
  const exchange = (kind: number, options: readonly DhcpOption[], wanted: number, ms: number) =>
    new Promise<DhcpMessage | null>((resolve) => {
      transaction += 1
      const id = transaction
      const finish = (message: DhcpMessage | null) => {
        clearTimeout(timer)
        pending.delete(id)
        resolve(message)
      }
      const timer = setTimeout(() => finish(null), ms)
      pending.set(id, (message) => {
        if (message.kind === wanted) finish(message)
      })
      socket.send(buildPacket(id, mac, kind, options), 67, '255.255.255.255', (error) => {
        if (error) finish(null)
      })
    })
  return {
    async acquire(ms) {
      const offer = await exchange(messageTypes.discover, [], messageTypes.offer, ms)
      if (offer === null) return null
      const options = [[50, ipBytes(offer.address)] as const, [54, ipBytes(offer.server)] as const]
      const granted = await exchange(messageTypes.request, options, messageTypes.acknowledge, ms)
      return granted === null ? null : { address: granted.address, server: granted.server }
    },
    renew: async ({ address }, ms) =>
      (await exchange(messageTypes.request, [[50, ipBytes(address)]], messageTypes.acknowledge, ms)) !== null,
    close: () => socket.close(),
  }
}

interface DhcpMessage extends DhcpLease {
  readonly transaction: number
  readonly kind: number
}

const magicCookie = Buffer.from([99, 130, 83, 99])

function buildPacket(transaction: number, mac: string, kind: number, options: readonly DhcpOption[]): Buffer {
  const head = Buffer.alloc(236)
  head.set([1, 1, 6, 0])
  head.writeUInt32BE(transaction, 4)
  // Set the broadcast flag, because this client has no address to receive unicast replies.
  head.writeUInt16BE(0x8000, 10)
  head.set(Buffer.from(mac.replaceAll(':', ''), 'hex'), 28)
  const all: DhcpOption[] = [[53, Buffer.from([kind])], ...options]
  const encodedOptions = all.flatMap(([code, value]) => [Buffer.from([code, value.length]), value])
  return Buffer.concat([head, magicCookie, ...encodedOptions, Buffer.from([255])])
}

function parseMessage(packet: Buffer): DhcpMessage | null {
  if (packet.length < 240 || packet[0] !== 2 || !packet.subarray(236, 240).equals(magicCookie)) return null
  const options = new Map<number, Buffer>()
  for (let offset = 240; offset < packet.length;) {
    const code = packet[offset] ?? 255
    if (code === 255) break
    const length = code === 0 ? -1 : (packet[offset + 1] ?? 0)
    if (code !== 0) options.set(code, packet.subarray(offset + 2, offset + 2 + length))
    offset += length + 2
  }
  return {
    transaction: packet.readUInt32BE(4),
    kind: options.get(53)?.[0] ?? 0,
    address: [...packet.subarray(16, 20)].join('.'),
    server: [...(options.get(54) ?? [])].join('.'),
  }
}

function ipBytes(address: string): Buffer {
  return Buffer.from(address.split('.').map(Number))
}
