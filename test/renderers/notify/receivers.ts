/** Prepares and reads receivers.py, which must run inside a network namespace of the test. */
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'

export interface ReceivedAlert {
  readonly port: number
  readonly title: string
  readonly text: string
  readonly login: string | null
}

export function prepareReceivers(folder: string, address: string) {
  const request = `req -x509 -newkey ed25519 -nodes -keyout key.pem -out cert.pem -subj /CN=mail -addext subjectAltName=IP:${address}`
  execFileSync('openssl', request.split(' '), { cwd: folder, stdio: 'ignore' })
  const read = (): readonly ReceivedAlert[] =>
    readFileSync(join(folder, 'received'), 'utf8')
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line) as ReceivedAlert)
  return {
    certificate: readFileSync(join(folder, 'cert.pem'), 'utf8'),
    /** A shell script that starts the receivers in the background, and waits until they listen. */
    start: `/usr/bin/python3 '${import.meta.dirname}/receivers.py' ${address} '${folder}' >'${folder}/receivers.log' 2>&1 &
      until [ -e '${folder}/received' ]; do kill -0 $! || exit 1; sleep 0.1; done`,
    read,
    readTitles: (port: number) =>
      read()
        .filter((each) => each.port === port)
        .map(({ title }) => title),
  }
}
