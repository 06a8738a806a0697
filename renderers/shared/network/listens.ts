import type { Probe } from '../../renderer.ts'

/** Something listens there by TCP. `socket` is address and port as ss prints them: an IPv6 address in brackets. */
export function listens(title: string, socket: string): Probe {
  return {
    title,
    run: ['ss', '-Hltn', `sport = ${socket.slice(socket.lastIndexOf(':'))}`],
    exit: [0],
    stdout: String.raw`\s${socket.replaceAll(/[.[\]]/g, String.raw`\$&`)}\s`,
    quote: String.raw`(?<=^LISTEN +\d+ +\d+ +)\S+`,
    withinSeconds: 10,
  }
}
