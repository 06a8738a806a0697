/**
 * Writes an object and reads it back through the lab's virtual IP, ten times a second. Prints one line per attempt,
 * with its start time and "well", "failed" or "lost".
 */
import { Agent, request } from 'node:https'

// The servers use self-signed certificates.
const agent = new Agent({ keepAlive: true, rejectUnauthorized: false })
const headers = { authorization: `Bearer ${process.env['TOKEN']}`, 'content-type': 'application/json' }

function call(method: string, name: string, body = ''): Promise<number> {
  const url = `https://10.0.1.2:6443/api/v1/namespaces/default/configmaps${name}`
  return new Promise((resolve) => {
    request(url, { method, agent, headers, signal: AbortSignal.timeout(2000) }, (response) =>
      resolve(response.resume().statusCode ?? 0),
    )
      .on('error', () => resolve(0))
      .end(body)
  })
}

async function writeAndRead(at: number): Promise<void> {
  const isWritten = (await call('POST', '', JSON.stringify({ metadata: { name: `at-${at}` } }))) === 201
  const read = isWritten ? await call('GET', `/at-${at}`) : 0
  process.stdout.write(`${at} ${read === 200 ? 'well' : read === 404 ? 'lost' : 'failed'}\n`)
}

setInterval(() => void writeAndRead(Date.now()), 100)
