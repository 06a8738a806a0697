/**
 * Detects the line that sshd sends before the protocol starts when it rejects a client. The SSH library discards that
 * line.
 */
import type { Duplex } from 'node:stream'

export const sshRetryLaterHint = 'wait a minute and run again'

/**
 * Observed with OpenSSH 9.2 and 10.0. Version 10.0 sends the same text whether MaxStartups was exceeded or the client
 * is blocked.
 */
const refusalBanners = ['Not allowed at this time', 'Exceeded MaxStartups']

const explanation = `its sshd is temporarily refusing connections from this machine, because several ended without a login (PerSourcePenalties in sshd_config) or too many are waiting to log in (MaxStartups); ${sshRetryLaterHint}`

/**
 * Call this in the same event loop turn in which the library starts reading the socket. The returned function gives the
 * reason for the rejection, or null if sshd sent none.
 */
export function listenForSshdRefusal(sock: Duplex): () => string | null {
  let received = ''
  const onData = (chunk: Buffer) => {
    received += chunk.toString('latin1', 0, 100)
    if (received.includes('SSH-') || received.length >= 100) sock.off('data', onData)
  }
  sock.on('data', onData)
  return () => (refusalBanners.some((text) => received.startsWith(text)) ? explanation : null)
}
