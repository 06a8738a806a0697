/**
 * Reads a typed or pasted value without echoing it. A pasted line end looks like Enter, so the prompt reads on until
 * the input has stopped. The shell would show and run any unread lines, and keep them in its history.
 */
import type { PromptInputStream } from './prompts.ts'
import type { TerminalOutput } from './terminal.ts'

export type HiddenAnswer =
  | { readonly kind: 'entered'; readonly value: string }
  | { readonly kind: 'cancelled' }
  /** Several lines whose end the terminal did not mark, or a PEM block without its end. */
  | { readonly kind: 'unfinished-paste' }

/** What the input so far means, unless more arrives within `quietMs`. */
interface ProvisionalAnswer {
  readonly answer: HiddenAnswer
  readonly quietMs: number
}

/** In xterm's bracketed paste mode, a terminal sends `start` and `end` around pasted text. */
const bracketedPaste = { on: '\u001B[?2004h', off: '\u001B[?2004l', start: '\u001B[200~', end: '\u001B[201~' }
const [endOfText, interrupt, erase, backspace] = ['\u0004', '\u0003', '\u007f', '\b']

/** The likelier it is that more input follows, the longer a slow connection may pause. */
const quietMsAfter = { answer: 1000, severalLines: 2000, partOfPaste: 10_000 }

/** Line ends in the value are "\n". Only a value with several lines keeps a final one. */
export async function promptWithoutEcho(
  question: string,
  keyboard: PromptInputStream,
  terminal: TerminalOutput,
): Promise<HiddenAnswer> {
  // The echo must be off before the question invites any input.
  keyboard.setRawMode?.(true)
  try {
    if (terminal.live) terminal.note(bracketedPaste.on)
    terminal.note(question)
    return await readAnswer(keyboard)
  } finally {
    if (terminal.live) terminal.note(bracketedPaste.off)
    keyboard.setRawMode?.(false)
    terminal.note('\n')
  }
}

function readAnswer(keyboard: PromptInputStream): Promise<HiddenAnswer> {
  return new Promise((resolve) => {
    let input = ''
    let timer: NodeJS.Timeout | undefined

    function finish(answer: HiddenAnswer): void {
      clearTimeout(timer)
      keyboard.off('data', onData).off('end', onEnd).off('error', onError).pause()
      resolve(answer)
    }

    function onData(chunk: string): void {
      // A marker or a CRLF can be split between two chunks, so the input is always interpreted from its start.
      input += chunk
      const provisional = interpretInput(input)
      clearTimeout(timer)
      if (provisional !== null) timer = setTimeout(() => finish(provisional.answer), provisional.quietMs)
    }

    function onEnd(): void {
      finish(interpretInput(input)?.answer ?? { kind: 'cancelled' })
    }

    function onError(): void {
      finish({ kind: 'cancelled' })
    }

    keyboard.setEncoding('utf8').on('data', onData).on('end', onEnd).on('error', onError).resume()
  })
}

/** Returns null while the user is still typing. */
function interpretInput(input: string): ProvisionalAnswer | null {
  const { text, isEntered, isCancelled, isInPaste, hasTextAfterEnter } = replayKeys(input)
  if (isCancelled) return { answer: { kind: 'cancelled' }, quietMs: quietMsAfter.answer }
  if (!isInPaste && !isEntered && !text.endsWith('\n')) return null

  const unfinished: HiddenAnswer = { kind: 'unfinished-paste' }
  if (isInPaste || hasOpenPemBlock(text)) return { answer: unfinished, quietMs: quietMsAfter.partOfPaste }
  if (hasTextAfterEnter) return { answer: unfinished, quietMs: quietMsAfter.severalLines }

  const line = text.replace(/\n+$/, '')
  return { answer: { kind: 'entered', value: line.includes('\n') ? text : line }, quietMs: quietMsAfter.answer }
}

function hasOpenPemBlock(text: string): boolean {
  return text.lastIndexOf('-----BEGIN ') > text.lastIndexOf('-----END ')
}

interface InputState {
  /** Has only the line ends that were inside a marked paste. Any other counts as Enter. */
  text: string
  isEntered: boolean
  isCancelled: boolean
  isInPaste: boolean
  hasTextAfterEnter: boolean
}

function replayKeys(input: string): InputState {
  const state = { text: '', isEntered: false, isCancelled: false, isInPaste: false, hasTextAfterEnter: false }
  const keys = input.replaceAll(/\r\n?/g, '\n').match(/\p{Cc}\[20[01]~|./gsu) ?? []

  for (const key of keys) {
    if (key === bracketedPaste.start || key === bracketedPaste.end) state.isInPaste = key === bracketedPaste.start
    else if (key === interrupt) state.isCancelled = true
    else if (state.isInPaste) appendKey(state, key)
    else if (key === '\n') state.isEntered = true
    // After a line end, Ctrl-D only ends the input.
    else if (key === endOfText) state.isCancelled ||= !state.isEntered && !state.text.endsWith('\n')
    else if ((key === erase || key === backspace) && !state.isEntered) state.text = state.text.replace(/.$/su, '')
    else appendKey(state, key)
  }
  return state
}

function appendKey(state: InputState, key: string): void {
  state.text += key
  state.hasTextAfterEnter ||= state.isEntered
}
