/** The web interface of pve3, through the SSH tunnel that `deployByPage` opens. ZeroTier cannot run here. */
import { once } from 'node:events'
import type { IncomingMessage } from 'node:http'
import { request } from 'node:https'
import { json } from 'node:stream/consumers'
import * as assert from 'uvu/assert'
import { testPassword } from './set-up.ts'

export const webInterface = { host: '127.0.0.1', port: 8006, rejectUnauthorized: false } as const

export interface ApiAnswer {
  readonly status: number | undefined
  readonly data: Record<string, string>
}

export interface LoginHeaders {
  readonly cookie: string
  readonly CSRFPreventionToken: string
}

export async function callApi(method: string, path: string, body: object, login?: LoginHeaders): Promise<ApiAnswer> {
  const headers = { 'content-type': 'application/json', ...login }
  const sent = request({ ...webInterface, method, path: `/api2/json${path}`, headers })
  const [response] = (await once(sent.end(JSON.stringify(body)), 'response')) as [IncomingMessage]
  const { data } = (await json(response)) as Pick<ApiAnswer, 'data'>
  return { status: response.statusCode, data }
}

export async function logIn(name: string): Promise<LoginHeaders> {
  const account = { username: `${name}@people`, password: testPassword(name) }
  const { status, data } = await callApi('POST', '/access/ticket', account)
  assert.is(status, 200, `${name} cannot log in`)
  return { cookie: `PVEAuthCookie=${data['ticket']}`, CSRFPreventionToken: data['CSRFPreventionToken'] ?? '' }
}
