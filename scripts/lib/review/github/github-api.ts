/**
 * A minimal client for GitHub's REST API: comments, issues, statuses and deployments. The token is sent only in one
 * header, and only to one origin.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { sanitizeForDisplay } from '../../../../renderers/shared/display-value.ts'
import { failed, FailureError } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import { truncateWithCount } from '../markdown/markdown.ts'

export interface GitHubClient {
  /**
   * Returns the response's JSON, or undefined if the status is `ignoredStatus`. All methods throw a FailureError (exit
   * 4) on other errors.
   */
  get(path: string, ignoredStatus?: number): Promise<unknown>
  /** Returns all items of a paginated list. */
  list(path: string): Promise<readonly unknown[]>
  /** For writes that are safe to repeat, such as an edit or a status. They are retried like reads. */
  send(method: 'POST' | 'PATCH', path: string, body: object): Promise<unknown>
  /**
   * A POST that must not take effect twice. GitHub may have executed a request that ended with a server error or without
   * a response, so it is repeated only if `findCreated` returns undefined.
   */
  create(path: string, body: object, findCreated: () => Promise<unknown>): Promise<unknown>
}

const timeoutMs = 30_000
/** At 100 items per page. */
const maxPages = 100
/** Total time that a run waits for rate limits. A job that writes comments has ten minutes. */
const maxWaitSeconds = 5 * 60
/** The pause before each retry after a server error or a dropped connection. */
const retryPausesMs = [500, 1500, 4000]
/** GitHub ends a request after ten seconds, so a write that has not appeared by then has failed. */
const settleMs = 10_000
const retryAdvice = 'run the command again'

type ApiRequest = (method: string, address: string, body?: object, ignoredStatus?: number) => Promise<ApiResponse>

interface ApiResponse {
  readonly status: number
  readonly json: unknown
  /** URL of the next page. */
  readonly next: string | null
  readonly isRateLimited: boolean
  /** Seconds to wait before retrying, if GitHub only asks for a pause. Otherwise null. */
  readonly retryAfter: number | null
}

/**
 * `url` is for example "https://api.github.com". Plain HTTP is allowed only on loopback. `pause` takes milliseconds.
 * Throws a FailureError (exit 2) for an invalid URL or token.
 */
export function createGitHubClient(
  url: string,
  token: string,
  pause: (ms: number) => Promise<unknown> = sleep,
): GitHubClient {
  const origin = requireSecureOrigin(url)
  if (!/^[\x21-\x7e]+$/.test(token)) {
    const next = 'set GITHUB_TOKEN to a workflow token or a personal access token'
    throw environmentError('GITHUB_TOKEN is empty or is not a valid token', next)
  }
  const apiError = (code: FailureCode, what: string, next = retryAdvice, errorClass = FailureError) => {
    const now = 'if this request was a write, it may have taken effect; otherwise it changed nothing'
    return failed(code, origin, { what, now, next, errorClass })
  }
  const baseUrl = url.replace(/\/+$/, '')
  let waited = 0
  const requestOnce: ApiRequest = async (method, address, body, ignoredStatus) => {
    const where = sanitizeForDisplay(address.slice(baseUrl.length).replace(/\?.*$/, ''))
    const redact = (text: string) => truncateWithCount(sanitizeForDisplay(text.replaceAll(token, '***')), 300)
    const response = await sendRequest(method, address, token, body).catch((error: unknown) => {
      const message = error instanceof Error ? (error.cause instanceof Error ? error.cause.message : error.message) : ''
      // Do not attach the error as the cause, because it may contain the request and --debug would print it.
      const what = `GitHub did not respond to ${method} ${where}: ${redact(message)}`
      throw apiError('github-unreachable', what, retryAdvice, TransientError)
    })
    if (response.status >= 200 && response.status < 300) return response
    // Retrying is safe, because GitHub did not execute the rejected request.
    if (response.retryAfter !== null && waited + response.retryAfter <= maxWaitSeconds) {
      waited += response.retryAfter
      await pause(response.retryAfter * 1000)
      return requestOnce(method, address, body, ignoredStatus)
    }
    if (response.status === ignoredStatus) return { ...response, json: undefined }
    const what = `GitHub returned ${response.status} for ${method} ${where}: ${redact(errorMessage(response.json))}`
    const errorClass = response.status >= 500 ? TransientError : FailureError
    throw apiError('github-refused', what, suggestRemedy(response), errorClass)
  }
  const request: ApiRequest = async (...parameters) => {
    for (const ms of retryPausesMs) {
      const response = await requestOnce(...parameters).catch(ignoreTransientError)
      if (response !== null) return response
      await pause(ms)
    }
    return await requestOnce(...parameters)
  }
  return {
    get: async (path, ignoredStatus) => (await request('GET', `${baseUrl}${path}`, undefined, ignoredStatus)).json,
    list: async (path) => {
      const malformed = (what: string, advice?: string) => apiError('github-malformed-reply', what, advice)
      const items: unknown[] = []
      let next: string | null = `${baseUrl}${path}`
      for (let page = 0; next !== null; page += 1) {
        if (page === maxPages)
          throw malformed(`GitHub returned more than ${maxPages} pages of results`, 'delete old comments')
        // Never send the token to another origin, even if a response points there.
        if (requireSecureOrigin(next) !== origin)
          throw malformed("GitHub's link to the next page points to a different server")
        const response: ApiResponse = await request('GET', next)
        if (!Array.isArray(response.json)) throw malformed('GitHub returned something other than the expected list')
        items.push(...(response.json as unknown[]))
        next = response.next
      }
      return items
    },
    send: async (method, path, body) => (await request(method, `${baseUrl}${path}`, body)).json,
    create: async (path, body, findCreated) => {
      const post = () => requestOnce('POST', `${baseUrl}${path}`, body)
      for (const firstPauseMs of retryPausesMs) {
        const response = await post().catch(ignoreTransientError)
        if (response !== null) return response.json
        for (const ms of [firstPauseMs, settleMs]) {
          await pause(ms)
          const created = await findCreated()
          if (created !== undefined) return created
        }
      }
      return (await post()).json
    },
  }
}

/** A server error or a dropped connection. */
class TransientError extends FailureError {}

function ignoreTransientError(error: unknown): null {
  if (error instanceof TransientError) return null
  throw error
}

async function sendRequest(method: string, address: string, token: string, body?: object): Promise<ApiResponse> {
  const response = await fetch(address, {
    method,
    headers: {
      accept: 'application/vnd.github+json',
      authorization: `Bearer ${token}`,
      'content-type': 'application/json',
      'user-agent': 'quorate',
      'x-github-api-version': '2022-11-28',
    },
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    redirect: 'manual',
    signal: AbortSignal.timeout(timeoutMs),
  })
  const text = await response.text()
  const json = parseJsonOrText(text)
  return {
    status: response.status,
    json,
    next: /<([^>]+)>;\s*rel="next"/.exec(response.headers.get('link') ?? '')?.[1] ?? null,
    isRateLimited: response.status === 429 || response.headers.get('x-ratelimit-remaining') === '0',
    retryAfter: retryAfterSeconds(response, errorMessage(json)),
  }
}

/**
 * A secondary rate limit gives 403 or 429 even if the hourly quota is not used up. GitHub either says how long to wait
 * or expects one minute (docs.github.com, "Rate limits for the REST API").
 */
function retryAfterSeconds({ status, headers }: Response, message: string): number | null {
  if (status !== 403 && status !== 429) return null
  const seconds = headers.get('retry-after') ?? ''
  // Wait at least one second, because a zero pause would retry forever.
  if (/^\d+$/.test(seconds)) return Math.max(1, Number(seconds))
  return headers.get('x-ratelimit-remaining') !== '0' && /secondary rate limit/i.test(message) ? 60 : null
}

export function parseJsonOrText(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return text
  }
}

function errorMessage(json: unknown): string {
  if (typeof json === 'object' && json !== null && 'message' in json) return String(json.message)
  return typeof json === 'string' && json !== '' ? json : 'no reason given'
}

function suggestRemedy({ status, isRateLimited, retryAfter: seconds }: ApiResponse): string {
  if (seconds !== null) return `GitHub is rate limiting requests; try again in ${Math.ceil(seconds / 60)} min`
  if (isRateLimited) return 'the rate limit is exceeded; try again in an hour'
  if (status === 401) return 'create a new token, because GITHUB_TOKEN is no longer valid'
  if (status === 403) return 'give the job the permission that its token lacks, such as "pull-requests: write"'
  if (status === 404) return 'check that the repository and the pull request exist, and that the token can access them'
  if (status >= 300 && status < 400) return 'the repository was renamed; add --repository OWNER/NAME'
  return status >= 500 ? retryAdvice : 'report this as a bug, and include this message'
}

function requireSecureOrigin(url: string): string {
  const { protocol, hostname, origin } = URL.canParse(url) ? new URL(url) : { protocol: '', hostname: '', origin: '' }
  const isLoopback = ['localhost', '127.0.0.1', '[::1]'].includes(hostname)
  if (protocol === 'https:' || (protocol === 'http:' && isLoopback)) return origin
  throw environmentError(
    `GITHUB_API_URL is not a valid API URL: ${JSON.stringify(sanitizeForDisplay(url))}`,
    "unset it, or set it to the https URL of your GitHub server's API",
  )
}

function environmentError(what: string, next: string): FailureError {
  return failed('github-misconfigured', 'environment', { what, now: 'nothing was sent', next, exit: 2 })
}

/** Matches "owner/name". */
export function isValidGitHubRepositoryName(name: string): boolean {
  return /^[\w-][\w.-]*\/[\w-][\w.-]*$/.test(name)
}

/** True for an https URL that cannot break out of a Markdown link. */
export function isSafeLinkUrl(url: string): boolean {
  return /^https:\/\/[\w.:-]+\/[\w./?=&%#~-]*$/.test(url) && url.length <= 400
}

/** Returns undefined if a key is missing or an intermediate value is not an object. */
export function getNested(value: unknown, ...keys: readonly string[]): unknown {
  let current = value
  for (const key of keys) {
    if (typeof current !== 'object' || current === null || !Object.hasOwn(current, key)) return undefined
    current = (current as Readonly<Record<string, unknown>>)[key]
  }
  return current
}
