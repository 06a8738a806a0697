/** Starts something, uses it, and closes it, whatever happens. */
export async function closing<Open extends { close(): unknown }, Result>(
  starting: Promise<Open>,
  use: (open: Open) => Promise<Result>,
): Promise<Result> {
  const open = await starting
  try {
    return await use(open)
  } finally {
    await open.close()
  }
}
