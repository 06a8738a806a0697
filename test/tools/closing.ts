/** Awaits a resource, passes it to `use`, and closes it even if `use` throws. */
export async function useAndClose<Open extends { close(): unknown }, Result>(
  starting: Promise<Open>,
  use: (resource: Open) => Promise<Result>,
): Promise<Result> {
  const resource = await starting
  try {
    return await use(resource)
  } finally {
    await resource.close()
  }
}
