/**
 * A stateful fake of the parts of GitHub's REST API that quorate uses for comments. It runs in this process, on
 * loopback.
 */
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { validateGithubRequest } from './github-contract.ts'
import { handleAfterMergeRequest, type AfterMergeState } from './github-after-merge.ts'

export interface FakeGithub {
  readonly url: string
  readonly comments: StoredComment[]
  readonly pulls: StoredPull[]
  /** Workflow runs, in the form of the `workflow_run` of an event. */
  readonly runs: StoredRun[]
  readonly afterMerge: AfterMergeState
  /** The files that pull request 5 changes. */
  readonly files: {
    readonly filename: string
    readonly previous_filename?: string
    readonly status?: string
    readonly sha?: string
  }[]
  /** The texts of files, by "COMMIT:PATH", or by ":PATH" on the default branch. */
  readonly contents: Map<string, string>
  /** The requests received, in order, such as "GET /user". */
  readonly asked: string[]
  /** The status, JSON and headers to return for all further requests that match `fits`. */
  fault: {
    readonly fits: RegExp
    readonly status: number
    readonly json: unknown
    readonly headers?: Record<string, string>
  } | null
  /** Decides whether a request fails, with a 502 or a dropped connection, and whether it takes effect all the same. */
  outage: (requestLine: string) => { readonly isDropped: boolean; readonly isExecuted: boolean } | null
  /** Null simulates a workflow token, which may not query its own user. */
  login: string | null
  /** Throws if any request did not conform to GitHub's OpenAPI description. */
  close(): Promise<void>
}

export interface StoredComment {
  readonly id: number
  body: string
  readonly user: { readonly login: string } | null
}

export interface StoredPull {
  readonly number: number
  readonly head: { readonly sha: string; readonly repo: { readonly full_name: string } | null; readonly ref: string }
}

export interface StoredRun {
  readonly id: number
  readonly name: string
  readonly event: string
  readonly run_attempt?: number
  /** Null while the run is in progress. */
  readonly conclusion: string | null
  readonly head_sha: string
  readonly head_branch: string
  readonly head_repository: { readonly full_name: string }
  readonly html_url: string
}

export async function startFakeGithub(token: string): Promise<FakeGithub> {
  const server = createServer((request, response) => {
    void handleRequest(request, response)
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const breaches: string[] = []
  const state: FakeGithub = {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/api/v3`,
    comments: [],
    pulls: [],
    runs: [],
    afterMerge: { issues: [], comments: [], statuses: [], deployments: [], merged: [] },
    files: [],
    contents: new Map(),
    asked: [],
    fault: null,
    outage: () => null,
    login: null,
    close: async () => {
      await new Promise<void>((resolve) => server.close(() => resolve()))
      const found = breaches.splice(0)
      if (found.length > 0) throw new Error(found.join('\n'))
    },
  }

  async function handleRequest(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const chunks: Buffer[] = []
    for await (const chunk of request) chunks.push(chunk as Buffer)
    const text = Buffer.concat(chunks).toString()
    const respond = (status: number, json: unknown, headers: Record<string, string> = {}) => {
      response.writeHead(status, { 'content-type': 'application/json', connection: 'close', ...headers })
      response.end(typeof json === 'string' ? json : JSON.stringify(json))
    }
    const url = new URL(request.url ?? '', state.url)
    const requestLine = `${request.method} ${url.pathname.replace('/api/v3', '')}`
    state.asked.push(requestLine)
    if (request.headers.authorization !== `Bearer ${token}`) return respond(401, { message: 'Bad credentials' })
    const sent = text === '' ? undefined : (JSON.parse(text) as { body?: string })
    const validation = validateGithubRequest(
      request.method ?? '',
      url.pathname.replace('/api/v3', ''),
      url.searchParams,
      sent,
    )
    breaches.push(...validation.breaches)
    if (validation.status !== null) return respond(validation.status, { message: validation.breaches.join('; ') })
    if (state.fault?.fits.test(requestLine) === true)
      return respond(state.fault.status, state.fault.json, state.fault.headers)
    const outage = state.outage(requestLine)
    if (outage === null) return respond(...route(requestLine, url, sent ?? {}))
    if (outage.isExecuted) route(requestLine, url, sent ?? {})
    if (outage.isDropped) response.destroy()
    else respond(502, { message: 'Server Error' })
  }

  function route(requestLine: string, url: URL, sent: { body?: string }): [number, unknown, Record<string, string>?] {
    const login = state.login ?? 'github-actions[bot]'
    const after = handleAfterMergeRequest(requestLine, sent, login, state.afterMerge)
    if (after !== null)
      return after.isList ? paginate(after.json as readonly unknown[], url) : [after.status, after.json]
    if (requestLine === 'GET /user')
      return state.login === null ? [403, { message: 'Resource not accessible by integration' }] : [200, { login }]
    if (requestLine === 'GET /repos/o/r/issues/5/comments') return paginate(state.comments.map(withHtmlUrl), url)
    if (/^GET \/repos\/o\/r\/pulls\/\d+\/files$/.test(requestLine)) return paginate(state.files, url)
    const [, file = ''] = requestLine.split('GET /repos/o/r/contents/')
    const text = state.contents.get(`${url.searchParams.get('ref') ?? ''}:${decodeURIComponent(file)}`)
    if (text !== undefined) return [200, { type: 'file', encoding: 'base64', content: Buffer.from(text).toBase64() }]
    if (requestLine === 'GET /repos/o/r/pulls') return paginate(state.pulls.filter(matchesBranch(url)), url)
    if (requestLine === 'GET /repos/o/r/actions/runs') {
      const runs = state.runs.filter(({ head_sha }) => head_sha === url.searchParams.get('head_sha'))
      return [200, { total_count: runs.length, workflow_runs: runs }]
    }
    const pull = state.pulls.find(({ number }) => requestLine === `GET /repos/o/r/pulls/${number}`)
    if (pull !== undefined) return [200, pull]
    if ((sent.body ?? '').length > 65_536)
      return [
        422,
        { message: 'Validation Failed', errors: [{ message: 'body is too long (maximum is 65536 characters)' }] },
      ]
    if (requestLine === 'POST /repos/o/r/issues/5/comments') {
      const created = { id: state.comments.length + 1, body: sent.body ?? '', user: { login } }
      state.comments.push(created)
      return [201, withHtmlUrl(created)]
    }
    const changed = state.comments.find(({ id }) => requestLine === `PATCH /repos/o/r/issues/comments/${id}`)
    if (changed === undefined) return [404, { message: 'Not Found' }]
    changed.body = sent.body ?? ''
    return [200, withHtmlUrl(changed)]
  }
  return state
}

/** GitHub's `head` filter has the form "owner:branch". */
function matchesBranch(url: URL): (pull: StoredPull) => boolean {
  const head = url.searchParams.get('head')
  return ({ head: { repo, ref } }) => `${repo?.full_name.split('/')[0]}:${ref}` === head
}

function withHtmlUrl(comment: StoredComment): object {
  return { ...comment, html_url: `https://github.example/o/r/pull/5#issuecomment-${comment.id}` }
}

function paginate(all: readonly unknown[], url: URL): [number, unknown, Record<string, string>] {
  const size = Number(url.searchParams.get('per_page') ?? '30')
  const number = Number(url.searchParams.get('page') ?? '1')
  const next = new URL(url)
  next.searchParams.set('page', String(number + 1))
  const last = new URL(url)
  last.searchParams.set('page', '99')
  const link = number * size < all.length ? { link: `<${next.href}>; rel="next", <${last.href}>; rel="last"` } : {}
  return [200, all.slice((number - 1) * size, number * size), link]
}
