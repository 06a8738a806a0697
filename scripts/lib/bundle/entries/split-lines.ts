/** Splits a text into lines that keep their newline. The last line may have none. */
export function splitLinesKeepEnds(text: string): readonly string[] {
  return text.match(/[^\n]*\n|[^\n]+$/g) ?? []
}
