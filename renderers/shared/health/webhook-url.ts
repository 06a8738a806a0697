/** What the URL of a webhook reveals. */

/** Returns the chat whose webhooks have this form. */
export function detectChatWebhook(url: string): 'discord' | 'slack' | null {
  if (/^https?:\/\/hooks\.slack\.com\/services\//i.test(url)) return 'slack'
  return /\/api\/(?:v\d+\/)?webhooks\/\d+\/[\w-]+\/?(?:\?|$)/.test(url) ? 'discord' : null
}

/** Whether the path or query has a credential parameter, a UUID or a long random word. */
export function hasSecretInUrl(url: string): boolean {
  const path = url.replace(/^https?:\/\/[^/?]*/, '')
  return (
    detectChatWebhook(url) !== null ||
    /[?&](?:\w+[_-])?(?:token|key|apikey|secret|password|auth|sig)=[^&]/i.test(path) ||
    /[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}/i.test(path) ||
    (path.match(/[A-Za-z0-9]{20,}/g) ?? []).some((word) => /\d[A-Za-z]|[a-z][A-Z]{2}/.test(word))
  )
}
