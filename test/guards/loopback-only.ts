import { Socket } from 'node:net'

/** Makes connections of this process to anything but loopback fail. Without its guard, the product might connect to the made-up address of a test lab. */
export function allowOnlyLoopback(): void {
  const connect = Reflect.get(Socket.prototype, 'connect') as (this: Socket, ...args: unknown[]) => Socket
  Socket.prototype.connect = function (this: Socket, ...args: unknown[]) {
    const [first, second] = args.flat()
    const host = typeof first === 'object' ? (first as { host?: unknown }).host : second
    if (typeof host !== 'string' || /^(127\.[\d.]+|::1|localhost)$/.test(host)) return connect.apply(this, args)
    return this.destroy(new Error(`a test tried to connect to ${host}`))
  }
}
